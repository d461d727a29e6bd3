package holdfast.internal

import java.io.IOException
import java.nio.ByteBuffer
import java.nio.channels.FileChannel
import java.nio.file.AccessDeniedException
import java.nio.file.DirectoryNotEmptyException
import java.nio.file.FileAlreadyExistsException
import java.nio.file.FileSystemException
import java.nio.file.FileSystems
import java.nio.file.Files
import java.nio.file.InvalidPathException
import java.nio.file.LinkOption.NOFOLLOW_LINKS
import java.nio.file.NoSuchFileException
import java.nio.file.NotDirectoryException
import java.nio.file.OpenOption
import java.nio.file.Path
import java.nio.file.Paths
import java.nio.file.StandardCopyOption.ATOMIC_MOVE
import java.nio.file.StandardOpenOption.CREATE
import java.nio.file.StandardOpenOption.WRITE
import java.nio.file.attribute.FileTime
import java.nio.file.attribute.PosixFilePermissions

/** The functions of `holdfastHost.files`. They use java.nio, because java.io cannot tell missing from unreadable. */
internal object DeviceFiles {
    private const val BASIC_ATTRIBUTES = "isRegularFile,isDirectory,size,lastModifiedTime"

    /** Java does not promise this view. Only its `ctime` shows a change after which the time was set back. */
    private val hasUnixView = "unix" in FileSystems.getDefault().supportedFileAttributeViews()
    private val attributeNames = if (hasUnixView) "unix:$BASIC_ATTRIBUTES,ctime,ino" else BASIC_ATTRIBUTES

    private val privateFile = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))
    private val privateFolder = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"))

    fun stat(path: String, followsLinks: Boolean): Map<String, Any?> = withPath(path) {
        val options = if (followsLinks) emptyArray() else arrayOf(NOFOLLOW_LINKS)
        val attributes = Files.readAttributes(it, attributeNames, *options)
        val modified = attributes["lastModifiedTime"] as FileTime
        val changed = attributes["ctime"] as FileTime? ?: modified
        val kind = when {
            attributes["isRegularFile"] == true -> "file"
            attributes["isDirectory"] == true -> "folder"
            else -> "other"
        }
        mapOf(
            "kind" to kind,
            "bytes" to attributes["size"],
            "changedMs" to changed.toMillis(),
            "stamp" to "${attributes["size"]} $modified $changed ${attributes["ino"]}",
            "modifiedMs" to modified.toMillis(),
            "inode" to attributes["ino"],
        ).filterValues { value -> value != null }
    }

    fun list(folder: String): List<String> = withPath(folder) {
        Files.newDirectoryStream(it).use { entries -> entries.map { entry -> entry.fileName.toString() } }
    }

    /** Uses java.io, because Android refuses `Files.getFileStore`. */
    fun space(folder: String): Map<String, Any?> = withPath(folder) {
        mapOf("freeBytes" to it.toFile().usableSpace, "totalBytes" to it.toFile().totalSpace)
    }

    fun makeFolder(path: String): Unit = withPath(path) { Files.createDirectory(it, privateFolder) }

    fun read(path: String, offset: Long, length: Long): ByteArray = withPath(path) {
        FileChannel.open(it).use { file ->
            val buffer = ByteBuffer.allocate(Math.toIntExact((file.size() - offset).coerceIn(0, length)))
            while (buffer.hasRemaining()) {
                if (file.read(buffer, offset + buffer.position()) < 0) break
            }
            if (buffer.hasRemaining()) buffer.array().copyOf(buffer.position()) else buffer.array()
        }
    }

    fun write(path: String, offset: Long, bytes: ByteArray): Unit = withPath(path) {
        val options = setOfNotNull<OpenOption>(WRITE, NOFOLLOW_LINKS, CREATE.takeIf { offset == 0L })
        FileChannel.open(it, options, privateFile).use { file ->
            val buffer = ByteBuffer.wrap(bytes)
            while (buffer.hasRemaining()) file.write(buffer, offset + buffer.position())
        }
    }

    fun setModified(path: String, timeMs: Long): Unit = withPath(path) {
        Files.setLastModifiedTime(it, FileTime.fromMillis(timeMs))
    }

    fun rename(from: String, to: String): Unit = withPath(from) { Files.move(it, Paths.get(to), ATOMIC_MOVE) }

    fun remove(path: String): Unit = withPath(path, Files::delete)

    fun sync(path: String): Unit = withPath(path) { FileChannel.open(it).use { file -> file.force(true) } }
}

private fun <T> withPath(path: String, work: (Path) -> T): T = try {
    work(Paths.get(path))
} catch (_: InvalidPathException) {
    throw HostException("EILSEQ: this system cannot encode the name $path")
} catch (error: IOException) {
    throw HostException("${errnoOf(error)}: ${error.message}")
}

private fun errnoOf(error: IOException): String = when (error) {
    is NoSuchFileException -> "ENOENT"
    is AccessDeniedException -> "EACCES"
    is FileAlreadyExistsException -> "EEXIST"
    is DirectoryNotEmptyException -> "ENOTEMPTY"
    is NotDirectoryException -> "ENOTDIR"
    is FileSystemException -> errnoOf(error.reason)
    else -> errnoOf(error.message)
}

/** Java gives other errors only as the text of `strerror`. */
private fun errnoOf(reason: String?): String = when (reason) {
    "No space left on device" -> "ENOSPC"
    "Read-only file system" -> "EROFS"
    "Required key not available" -> "ENOKEY"
    "Operation not permitted" -> "EPERM"
    "Not a directory" -> "ENOTDIR"
    "Is a directory" -> "EISDIR"
    "File name too long" -> "ENAMETOOLONG"
    "File too large" -> "EFBIG"
    "Invalid argument" -> "EINVAL"
    "Illegal byte sequence" -> "EILSEQ"
    else -> "EIO"
}
