package app

import android.app.Application
import holdfast.AccountAlert
import holdfast.BackupKeyStore
import holdfast.GoneItem
import holdfast.use
import oldsamples.App
import oldsamples.TrialApp
import oldsamples.openAccount
import oldsamples.runNight
import oldsamples.setUp
import oldsamples.unlockAndRestore
import java.io.File
import java.util.concurrent.ConcurrentHashMap

/** The old sample's worker casts the `Application` to `App`, so this must compile. It is never loaded. */
class Chat(app: App) :
    Application(),
    App by app

class MemoryKeyStore : BackupKeyStore {
    val items = ConcurrentHashMap<String, String>()

    @Volatile
    var isLocked = false

    override suspend fun getItem(name: String) = if (isLocked) error("locked") else items[name]

    override suspend fun setItem(name: String, text: String) = if (isLocked) error("locked") else items.set(name, text)
}

/** What the samples of release 0.7 need of an app. Without [markAndCopy], its database is any file. */
class SampleApp(phone: Phone, suffix: String = "", private val markAndCopy: ((File) -> List<String>)? = null) :
    TrialApp(phone.setting("server"), phone.user) {
    val warnings = mutableListOf<String>()
    val notified = mutableListOf<AccountAlert>()

    override val profile = phone.setting("profile")
    override val userId = phone.user
    override val keyStore = MemoryKeyStore()
    override val localFolder = File(phone.setting("folder") + suffix).apply { mkdirs() }
    override val data = File(phone.setting("data") + suffix)

    override suspend fun copyDatabase(copy: File): List<String> {
        if (markAndCopy != null) return markAndCopy.invoke(copy)
        File(data, "messages.db").copyTo(copy)
        return listOf("0123456789abcdef01234567")
    }

    override suspend fun warnUnlessDeleted(gone: List<GoneItem>) = gone.forEach { warn(it) }

    override suspend fun mayDropDays() = false

    override suspend fun ask(question: String) = true

    override fun notify(alert: AccountAlert) {
        notified += alert
    }

    override suspend fun show(text: String) = System.err.println(text)

    override suspend fun warn(result: Any) {
        warnings += "$result"
    }

    override fun noteSkippedNight(why: Throwable) {
        warnings += "$why"
    }
}

/** Runs the old samples against a trial fleet: a restore on a phone without data, and otherwise a first backup. */
suspend fun Phone.samples(): Report {
    val app = SampleApp(this)
    app.openAccount().use { account ->
        account.refresh().problem?.let { error(it.detail) }
        if (data.exists()) {
            app.setUp(account, passcode)
            app.runNight(account)
        } else {
            app.unlockAndRestore(account, passcode)
        }
    }
    return mapOf("warnings" to app.warnings)
}
