package holdfast.internal

import org.bouncycastle.crypto.digests.Blake2bDigest
import org.bouncycastle.util.Pack

internal const val ARGON2_SLICES = 4
private const val VERSION = 0x13
private const val TYPE_ID = 2
private const val TAG_BYTES = 32
private const val BLOCK_WORDS = 128
private const val BLOCK_BYTES = 8 * BLOCK_WORDS
private const val LOW_HALF = 0xffffffffL

/**
 * The memory of one Argon2id hash (RFC 9106, section 3), whose lanes can be filled in parallel.
 *
 * Bouncy Castle's generator fills them one by one, and has an object for each KiB, which the garbage collector must
 * move. The tests compare the two.
 */
internal class Argon2Memory(private val memoryKiB: Int, private val passes: Int, laneCount: Int) : AutoCloseable {
    init {
        if (passes < 1 || laneCount < 1 || memoryKiB / 8 < laneCount) throw HostException("invalid costs of Argon2id")
    }

    private val segmentBlocks = memoryKiB / (ARGON2_SLICES * laneCount)
    private val laneBlocks = ARGON2_SLICES * segmentBlocks
    private val lanes = LanePool.take(laneCount, Math.multiplyExact(laneBlocks, BLOCK_WORDS))

    fun begin(password: ByteArray, salt: ByteArray) {
        val parameters = words(lanes.size, TAG_BYTES, memoryKiB, passes, VERSION, TYPE_ID)
        // There is no secret value, and no associated data.
        val seed = blake2b(64, parameters, words(password.size), password, words(salt.size), salt, words(0, 0))
        for ((lane, blocks) in lanes.withIndex()) {
            for (column in 0..1) {
                val block = hashToBlock(seed, words(column, lane))
                Pack.littleEndianToLong(block, 0, blocks, column * BLOCK_WORDS, BLOCK_WORDS)
                block.fill(0)
            }
        }
        seed.fill(0)
    }

    /** All lanes must have finished the slice before. */
    fun fillSegment(pass: Int, slice: Int, lane: Int) {
        val blocks = lanes[lane]
        val scratch = LongArray(BLOCK_WORDS)
        val isFirst = pass == 0 && slice == 0
        val addresses = if (pass == 0 && slice < ARGON2_SLICES / 2) addressesOf(slice, lane) else null
        for (index in (if (isFirst) 2 else 0)..<segmentBlocks) {
            val column = slice * segmentBlocks + index
            val previous = (column + laneBlocks - 1) % laneBlocks * BLOCK_WORDS
            val random = if (addresses == null) blocks[previous] else addresses[index]
            val otherLane = if (isFirst) lane else ((random ushr 32) % lanes.size).toInt()
            val otherBlocks = lanes[otherLane]
            val reference = referenceColumn(pass, slice, index, otherLane == lane, random and LOW_HALF) * BLOCK_WORDS
            for (word in 0..<BLOCK_WORDS) scratch[word] = blocks[previous + word] xor otherBlocks[reference + word]
            compressInto(blocks, column * BLOCK_WORDS, scratch)
        }
        scratch.fill(0)
    }

    fun tag(): ByteArray {
        val last = (laneBlocks - 1) * BLOCK_WORDS
        val block = LongArray(BLOCK_WORDS) { word -> lanes.fold(0L) { sum, blocks -> sum xor blocks[last + word] } }
        return blake2b(TAG_BYTES, words(TAG_BYTES), Pack.longToLittleEndian(block))
    }

    override fun close() {
        LanePool.wipeAndRelease(lanes)
        // A thread that has just finished its segment may still hold this object when the next hash needs the heap.
        lanes.fill(LongArray(0))
    }

    /** Section 3.4.1.2: in the first half of the first pass, the references do not depend on the password. */
    private fun addressesOf(slice: Int, lane: Int): LongArray {
        val count = (segmentBlocks + BLOCK_WORDS - 1) / BLOCK_WORDS
        val addresses = LongArray(count * BLOCK_WORDS)
        for (number in 0..<count) {
            val input = intArrayOf(0, lane, slice, lanes.size * laneBlocks, passes, TYPE_ID, number + 1)
            val once = LongArray(BLOCK_WORDS)
            compressInto(once, 0, LongArray(BLOCK_WORDS) { input.getOrElse(it) { 0 }.toLong() })
            compressInto(addresses, number * BLOCK_WORDS, once)
        }
        return addresses
    }

    /** Section 3.4.2. */
    private fun referenceColumn(pass: Int, slice: Int, index: Int, isSameLane: Boolean, random: Long): Int {
        val finished = segmentBlocks * if (pass == 0) slice else ARGON2_SLICES - 1
        val candidates = if (isSameLane || index == 0) finished + index - 1 else finished
        val back = (candidates * (random * random ushr 32) ushr 32).toInt()
        val oldest = if (pass == 0) 0 else (slice + 1) * segmentBlocks
        return (oldest + candidates - 1 - back) % laneBlocks
    }
}

private fun words(vararg values: Int): ByteArray = Pack.intToLittleEndian(values)

private fun blake2b(length: Int, vararg inputs: ByteArray): ByteArray {
    val digest = Blake2bDigest(8 * length)
    for (input in inputs) digest.update(input, 0, input.size)
    return ByteArray(length).also { digest.doFinal(it, 0) }
}

/** H' of section 3.3: the first half of each hash in a chain, and all of the last. */
private fun hashToBlock(vararg inputs: ByteArray): ByteArray {
    val block = ByteArray(BLOCK_BYTES)
    var hash = blake2b(64, words(BLOCK_BYTES), *inputs)
    for (at in 0..BLOCK_BYTES - 64 step 32) {
        hash.copyInto(block, at)
        hash = blake2b(64, hash)
    }
    return block
}

/** XORs G of section 3.5 into a block. `state` is the XOR of G's two arguments, and is overwritten. */
private fun compressInto(target: LongArray, at: Int, state: LongArray) {
    for (word in 0..<BLOCK_WORDS) target[at + word] = target[at + word] xor state[word]
    for (row in 0..7) permute(state, 16 * row, 2)
    for (column in 0..7) permute(state, 2 * column, 16)
    for (word in 0..<BLOCK_WORDS) target[at + word] = target[at + word] xor state[word]
}

/** P of section 3.6, on eight pairs of words that are `step` apart. */
private fun permute(state: LongArray, first: Int, step: Int) {
    val second = first + 1
    mix(state, first, first + 2 * step, first + 4 * step, first + 6 * step)
    mix(state, second, second + 2 * step, second + 4 * step, second + 6 * step)
    mix(state, first + step, first + 3 * step, first + 5 * step, first + 7 * step)
    mix(state, second + step, second + 3 * step, second + 5 * step, second + 7 * step)
    mix(state, first, second + 2 * step, first + 5 * step, second + 7 * step)
    mix(state, second, first + 3 * step, second + 5 * step, first + 6 * step)
    mix(state, first + step, second + 3 * step, first + 4 * step, second + 6 * step)
    mix(state, second + step, first + 2 * step, second + 4 * step, first + 7 * step)
}

/** GB of section 3.6. */
private fun mix(state: LongArray, atA: Int, atB: Int, atC: Int, atD: Int) {
    var a = multiplyAdd(state[atA], state[atB])
    var d = (state[atD] xor a).rotateRight(32)
    var c = multiplyAdd(state[atC], d)
    val b = (state[atB] xor c).rotateRight(24)
    a = multiplyAdd(a, b)
    d = (d xor a).rotateRight(16)
    c = multiplyAdd(c, d)
    state[atA] = a
    state[atB] = (b xor c).rotateRight(63)
    state[atC] = c
    state[atD] = d
}

private fun multiplyAdd(x: Long, y: Long): Long = x + y + 2 * (x and LOW_HALF) * (y and LOW_HALF)
