package app

import holdfast.ActionResult
import holdfast.BackupAccount
import holdfast.Holdfast
import java.io.File

/** See `WITHOUT_FLEET` in scenario.ts. */
suspend fun Phone.withoutFleet(): Report = buildMap {
    val account = openWithoutFleet("first")
    account.turnOnWithPrintedKey(account.newPrintedKey()).requireDone()
    put("backup", account.openBackups(historyUrl, data) { headers }.backUp().kind.value)
    val printedKey = account.newPrintedKey()
    account.reportLostDeviceWithPrintedKey(printedKey).requireDone()

    val second = openWithoutFleet("second")
    put("secondScreen", second.refresh().screen.value)
    second.unlockWithKey(printedKey).requireDone()
    put("showsPrintedKey", second.exportPrintedKey() == printedKey)
    val backups = second.openBackups(historyUrl, File("$data-second")) { headers }
    val question = backups.restore() as ActionResult.Confirm
    backups.restore(accept = question.losses).requireDone()
}

private suspend fun Phone.openWithoutFleet(device: String): BackupAccount = Holdfast.openBackupAccountWithoutFleet(
    historyUrl,
    File("${setting("folder")}-$device"),
    user,
    MemoryKeyStore(),
    verifyPerson = { true },
) { headers }
