package holdfast.internal

import java.lang.ref.WeakReference

/**
 * The large arrays of Argon2id. In a small heap, new ones cost several full garbage collections, which pause the app.
 * So the next hash takes those that have not been collected yet. The pool keeps none of them alive.
 */
internal object LanePool {
    private var wiped = emptyList<WeakReference<LongArray>>()

    /** @return arrays of zeros */
    @Synchronized
    fun take(count: Int, words: Int): Array<LongArray> {
        val reused = takeWiped(words).take(count)
        requireHeap((count - reused.size).toLong() * words * Long.SIZE_BYTES)
        return Array(count) { reused.getOrNull(it) ?: LongArray(words) }
    }

    @Synchronized
    fun wipeAndRelease(lanes: Array<LongArray>) {
        for (lane in lanes) lane.fill(0)
        wiped = lanes.map(::WeakReference)
    }

    private fun takeWiped(words: Int): List<LongArray> =
        wiped.mapNotNull { it.get() }.filter { it.size == words }.also { wiped = emptyList() }

    /** A full heap could throw on any thread of the app, and crash it. */
    private fun requireHeap(bytes: Long) {
        val runtime = Runtime.getRuntime()
        val neededBytes = bytes + bytes / 8
        fun fits() = runtime.maxMemory() - runtime.totalMemory() + runtime.freeMemory() >= neededBytes
        if (!fits()) runtime.gc()
        if (!fits()) throw HostException("Argon2id needs ${neededBytes shr 20} MiB of free Java heap")
    }
}
