package app

import holdfast.ActionResult
import holdfast.Loss
import kotlinx.coroutines.delay

/** See `EXTRAS` in scenario.ts. */
suspend fun Phone.extras(): Report = buildMap {
    val account = openAccount()
    account.turnOnWithRecoveryCode(account.newRecoveryCode()).requireDone()
    account.setSecret("seed", byteArrayOf(0, -1, -128)).requireDone()
    val questions = mutableListOf(account.setSecret("seed", byteArrayOf(1)))
    val code = account.newRecoveryCode()
    account.addContact("Zoë 🙂", code, waitSeconds = 1).requireDone()
    put("contacts", account.contacts().contacts?.names)

    val second = openAccountOn("second")
    put("readsSecretsWhileLocked", second.secrets().secrets != null)
    var helped = second.unlockWithContacts(listOf(code))
    while (helped is ActionResult.Wait) {
        delay(helped.untilMs - System.currentTimeMillis())
        helped = second.unlockWithContacts(listOf(code))
    }
    helped.requireDone()
    put("secret", second.secrets().secrets?.get("seed")?.map { it.toUByte().toInt() })

    questions += account.removeSecret("seed")
    account.removeSecret("seed", listOf(Loss.SECRET)).requireDone()
    questions += account.removeContact("Zoë 🙂")
    account.removeContact("Zoë 🙂", accept = listOf(Loss.CONTACT)).requireDone()
    put("leftAfterRemoval", listOf(account.secrets().secrets?.size, account.contacts().contacts?.names?.size))

    val third = openAccountOn("third")
    val order = post("/order", third.resetClaim())
    questions += third.requestDeletion(resetOrder = order)
    put("resetWaits", third.finishReset(passcode, listOf(Loss.BACKUPS), resetOrder = order) is ActionResult.Wait)
    put("safetyNumberGroups", account.overview().safetyNumber.size)
    put("seesOrder", account.state.value.alerts.any { it.kind.value == "reset-order" })
    put("losses", questions.flatMap { (it as ActionResult.Confirm).losses }.map { it.value })
}
