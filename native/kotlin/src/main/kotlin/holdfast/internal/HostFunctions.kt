package holdfast.internal

import java.net.URLDecoder

/** Runs a synchronous function of `holdfastHost`, with the arguments as prelude.js passes them. */
internal fun callHostFunction(name: String, args: List<Any?>): Any {
    fun bytes(at: Int) = args[at] as ByteArray
    fun int(at: Int) = (args[at] as Number).toInt()
    fun long(at: Int) = (args[at] as Number).toLong()
    fun path(at: Int) = URLDecoder.decode(args[at] as String, "UTF-8")

    return when (name) {
        "random" -> Primitives.random(int(0))
        "sha256" -> Primitives.sha256(bytes(0))
        "hmac" -> Primitives.hmac(bytes(0), bytes(1))
        "encrypt" -> Primitives.encrypt(bytes(0), bytes(1), bytes(2))
        "decrypt" -> Primitives.decrypt(bytes(0), bytes(1), bytes(2))
        "deflate" -> Compression.deflate(bytes(0))
        "inflate" -> Compression.inflate(bytes(0), int(1))
        "publicKey" -> P256.publicKey(bytes(0))
        "ecdh" -> P256.ecdh(bytes(0), bytes(1))
        "verify" -> P256.verify(bytes(0), bytes(1), bytes(2))
        "stat" -> jsonText(DeviceFiles.stat(path(0), args[1] as Boolean))
        "list" -> jsonText(DeviceFiles.list(path(0)))
        "space" -> jsonText(DeviceFiles.space(path(0)))
        "makeFolder" -> DeviceFiles.makeFolder(path(0))
        "read" -> DeviceFiles.read(path(0), long(1), long(2))
        "write" -> DeviceFiles.write(path(0), long(1), bytes(2))
        "setModified" -> DeviceFiles.setModified(path(0), long(1))
        "rename" -> DeviceFiles.rename(path(0), path(1))
        "remove" -> DeviceFiles.remove(path(0))
        else -> throw HostException("there is no function $name")
    }
}
