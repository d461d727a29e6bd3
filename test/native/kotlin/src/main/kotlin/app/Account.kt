package app

import holdfast.AccountScreen
import holdfast.AccountState
import holdfast.ActionResult
import holdfast.AlertKind
import holdfast.HoldfastException
import holdfast.Loss
import holdfast.PasskeyUser
import holdfast.RelyingParty
import holdfast.use
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.flow.first
import samples.backUp
import samples.openAccount
import samples.openBackups
import samples.restore
import samples.setUp
import samples.signOut
import samples.unlock

/** Reads the account as the manual's samples do with a trial fleet. */
suspend fun Phone.refresh(): Report = Messenger(this).openAccount().use {
    mapOf("problem" to it.refresh().problem?.detail)
}

/** See `ACCOUNT` in scenario.ts. */
suspend fun Phone.account(): Report = coroutineScope {
    val seen = mutableMapOf<String, Any?>()
    val (app, secondApp) = listOf(Messenger(this@account), Messenger(this@account, "-second"))
    val account = openAccount(app.localFolder, app.keyStore)
    val states = mutableListOf<AccountState>()
    // Unconfined, so that it misses no state.
    val observer = async(Dispatchers.Unconfined, CoroutineStart.UNDISPATCHED) {
        account.state.first { states.add(it) && it.screen == AccountScreen.SIGNED_OUT }
    }
    account.state.first { it.screen == AccountScreen.OFF }
    seen["weakPasscode"] = (account.turnOn("240685") as ActionResult.Refused).reason
    app.setUp(account, passcode)
    account.addPasskey(
        "phone",
        RelyingParty("vault.example", "Example"),
        PasskeyUser(user, user),
        createPasskey = { post("/createPasskey", it) },
        getPasskey = { post("/getPasskey", it) },
    )
    seen["methods"] = account.state.value.methods.map { it.kind.value }.sorted()

    val second = openAccount(secondApp.localFolder, secondApp.keyStore)
    val secondScreens = mutableListOf<String>()
    second.requestReset()
    secondScreens += second.state.value.screen.value
    account.refresh()
    app.database.run("CREATE TABLE messages AS SELECT 'hello' AS text")
    seen["backup"] = app.backUp(app.openBackups(account)).kind.value
    seen["cancelled"] = (account.cancelPendingChanges() as ActionResult.Done).cancelled
    secondScreens += second.refresh().screen.value
    secondApp.unlock(second, passcode)
    secondApp.restore(secondApp.openBackups(second))
    seen["messages"] = secondApp.database.run("SELECT text FROM messages").map { it.single() }
    seen["secondScreens"] = secondScreens + second.state.value.screen.value
    seen["hasSameKey"] = second.keysForRestore() == listOf(account.exportKey())
    second.close()

    val asked = mutableListOf<String>()
    // A new object knows of no unlock. The person agrees only the third time.
    openAccount(secondApp.localFolder, secondApp.keyStore) { asked.add(it.value) && asked.size > 2 }.use {
        seen["unverified"] = (it.turnOff(listOf(Loss.BACKUPS)) as ActionResult.Refused).reason
        seen["showsKey"] = listOf(it.exportKey() != null, it.exportKey() != null)
        seen["screenAfterRefusal"] = it.refresh().screen.value
    }
    seen["asked"] = asked

    app.keyStore.isLocked = true
    seen["lockedStore"] = account.refresh().problem?.code
    app.keyStore.isLocked = false
    val key = account.refresh().let { account.exportKey()!! }
    app.signOut(account)
    observer.await()

    val alert = states.flatMap { it.alerts }.first { it.kind == AlertKind.PENDING_CHANGE }
    seen + mapOf(
        "screens" to states.map { it.screen.value }.let { it.filterIndexed { at, one -> one != it.getOrNull(at - 1) } },
        "observedAlert" to "${alert.kind.value} ${alert.change?.value} ${alert.actions.first().value}",
        "notified" to app.seen.filter { it.startsWith("notification") },
        "keepsKey" to app.keyStore.items.values.any { key.toHex() in it },
        "afterClose" to (runCatching { second.refresh() }.exceptionOrNull() as HoldfastException).code.value,
    )
}
