package app

import android.app.Application
import holdfast.BackupKey
import holdfast.GoneItem
import holdfast.use
import samples.App
import samples.TrialApp
import samples.backUp
import samples.connect
import samples.restore
import samples.setUp
import java.io.File

/** The manual's worker casts the `Application` to `App`, so this must compile. It is never loaded. */
class Chat(app: App) :
    Application(),
    App by app

private class SampleApp(phone: Phone) : TrialApp(phone.setting("server"), phone.user) {
    private var key: BackupKey? = null
    val warnings = mutableListOf<String>()

    override val profile = phone.setting("profile")
    override val localFolder = File(phone.setting("folder")).apply { mkdirs() }
    override val data = phone.data

    override suspend fun savedKey(accountId: String) = key

    override suspend fun saveKey(accountId: String, key: BackupKey) {
        this.key = key
    }

    override suspend fun savedSuccessor(oldKey: BackupKey) = error("no step rotates")

    override suspend fun saveSuccessor(oldKey: BackupKey, newKey: BackupKey) = error("no step rotates")

    override suspend fun copyDatabase(copy: File): List<String> {
        File(data, "messages.db").copyTo(copy)
        return listOf("0123456789abcdef01234567")
    }

    override suspend fun warnUnlessDeleted(gone: List<GoneItem>) = gone.forEach { warn(it) }

    override suspend fun mayDropDays() = false

    override suspend fun show(text: String) = System.err.println(text)

    override suspend fun warn(result: Any) {
        warnings += "$result"
    }

    override fun noteSkippedNight(why: Throwable) {
        warnings += "$why"
    }
}

/** Runs the manual's samples against a trial fleet: a restore on a phone without data, and otherwise a first backup. */
suspend fun Phone.samples(): Report {
    val app = SampleApp(this)
    app.connect().use { vault ->
        if (data.exists()) {
            app.setUp(vault, passcode)
            app.backUp(vault, app.savedKey(vault.accountId)!!)
        } else {
            app.restore(vault, passcode)
        }
    }
    return mapOf("warnings" to app.warnings)
}
