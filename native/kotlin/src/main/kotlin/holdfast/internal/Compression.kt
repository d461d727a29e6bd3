package holdfast.internal

import java.io.ByteArrayOutputStream
import java.util.zip.Deflater
import java.util.zip.Inflater

/** Raw DEFLATE. It keeps its zlib contexts, because a database has thousands of small chunks. */
internal object Compression {
    private val deflater = Deflater(Deflater.BEST_SPEED, true)
    private val inflater = Inflater(true)
    private val piece = ByteArray(64 * 1024)

    @Synchronized
    fun deflate(data: ByteArray): ByteArray {
        val output = ByteArrayOutputStream()
        deflater.reset()
        deflater.setInput(data)
        deflater.finish()
        while (!deflater.finished()) output.write(piece, 0, deflater.deflate(piece))
        return output.toByteArray()
    }

    @Synchronized
    fun inflate(data: ByteArray, bytesMax: Int): ByteArray {
        val output = ByteArrayOutputStream()
        inflater.reset()
        inflater.setInput(data)
        while (!inflater.finished()) {
            val length = inflater.inflate(piece)
            if (length == 0 && !inflater.finished()) throw HostException("the compressed data is truncated")
            if (length > bytesMax - output.size()) throw HostException("the result has more than $bytesMax bytes")
            output.write(piece, 0, length)
        }
        return output.toByteArray()
    }
}
