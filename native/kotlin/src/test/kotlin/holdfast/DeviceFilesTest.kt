package holdfast

import holdfast.internal.DeviceFiles
import holdfast.internal.HostException
import org.junit.Rule
import org.junit.rules.TemporaryFolder
import java.io.File
import kotlin.io.path.Path
import kotlin.io.path.createSymbolicLinkPointingTo
import kotlin.io.path.getLastModifiedTime
import kotlin.io.path.getPosixFilePermissions
import kotlin.io.path.setLastModifiedTime
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertNotEquals
import kotlin.test.assertTrue

class DeviceFilesTest {
    @get:Rule
    val folder = TemporaryFolder()

    private val file by lazy { at("file").also { DeviceFiles.write(it, 0, "abcd".toByteArray()) } }

    private fun at(name: String) = "${folder.root}/$name"

    private fun errnoOf(work: () -> Unit) = assertFailsWith<HostException>(block = work).message.substringBefore(':')

    @Test
    fun `writes in place, and reads up to the end`() {
        DeviceFiles.write(file, 0, "AB".toByteArray())
        assertEquals("Bcd", DeviceFiles.read(file, 1, Long.MAX_VALUE).decodeToString())
        assertEquals(0, DeviceFiles.read(file, 1L shl 32, 4).size)
        assertEquals("ENOENT", errnoOf { DeviceFiles.write(at("removed"), 4, ByteArray(1)) })
    }

    @Test
    fun `renames over another file`() {
        DeviceFiles.rename(file, folder.newFile("old").path)
        DeviceFiles.sync(at(""))
        assertEquals(listOf("old"), DeviceFiles.list(at("")))
        assertEquals("abcd", File(at("old")).readText())
    }

    @Test
    fun `makes files and folders for the app alone`() {
        DeviceFiles.makeFolder(at("folder"))
        val permissions = listOf(file, at("folder")).flatMap { Path(it).getPosixFilePermissions() }
        assertTrue(permissions.all { it.name.startsWith("OWNER") })
    }

    @Test
    fun `writes through no link`() {
        Path(at("link")).createSymbolicLinkPointingTo(Path(file))
        assertEquals(listOf("file", "other"), listOf(true, false).map { DeviceFiles.stat(at("link"), it)["kind"] })
        assertFailsWith<HostException> { DeviceFiles.write(at("link"), 0, ByteArray(1)) }
        assertEquals("abcd", File(file).readText())
    }

    @Test
    fun `the stamp shows a change that keeps the size and the time`() {
        val time = Path(file).getLastModifiedTime()
        val before = DeviceFiles.stat(file, true)["stamp"]
        Thread.sleep(50)
        File(file).writeText("dcba")
        Path(file).setLastModifiedTime(time)
        assertNotEquals(before, DeviceFiles.stat(file, true)["stamp"])
    }

    @Test
    fun `what cannot be read is neither missing nor empty`() {
        // Unlike permissions, a loop also stops root.
        Path(at("loop")).createSymbolicLinkPointingTo(Path(at("loop")))
        assertEquals("EIO", errnoOf { DeviceFiles.stat(at("loop/state"), true) })
        assertEquals("EIO", errnoOf { DeviceFiles.list(at("loop")) })
        assertEquals("ENOTDIR", errnoOf { DeviceFiles.list(file) })
        assertEquals("ENAMETOOLONG", errnoOf { DeviceFiles.makeFolder(at("n".repeat(300))) })
        assertEquals("ENOTEMPTY", errnoOf { DeviceFiles.remove(at("")) })
        assertEquals("ENOENT", errnoOf { DeviceFiles.stat(at("missing"), true) })
    }
}
