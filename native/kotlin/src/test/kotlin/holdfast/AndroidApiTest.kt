package holdfast

import org.codehaus.mojo.animal_sniffer.SignatureChecker
import org.codehaus.mojo.animal_sniffer.logging.PrintWriterLogger
import java.io.ByteArrayOutputStream
import java.io.File
import java.io.PrintStream
import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertEquals

class AndroidApiTest {
    private val libraries = listOf("holdfast", "kotlin", "kotlinx", "okhttp3", "okio", "com.dokar", "org.bouncycastle")

    /** Checks all classes that were compiled together with [type]. */
    private fun missingOnAndroid(type: Class<*>): String {
        val log = ByteArrayOutputStream()
        val signatures = File(System.getProperty("androidApi")).inputStream()
        SignatureChecker(signatures, libraries.map { "$it.*" }.toSet(), PrintWriterLogger(PrintStream(log))).apply {
            setSourcePath(emptyList())
            process(File(type.protectionDomain.codeSource.location.toURI()))
        }
        return log.toString(Charsets.UTF_8)
    }

    @Test
    fun `the library uses only what API level 26 has`() = assertEquals("", missingOnAndroid(Backups::class.java))

    @Test
    fun `the check finds the later method that this test uses`() =
        assertContains(missingOnAndroid(javaClass), "ByteArrayOutputStream.toString")
}
