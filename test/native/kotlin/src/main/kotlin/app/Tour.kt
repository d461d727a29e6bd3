package app

import holdfast.ActionResult
import holdfast.BackupKey
import holdfast.Holdfast
import holdfast.HoldfastException
import holdfast.Loss
import holdfast.PasskeyUser
import holdfast.RelyingParty
import java.io.File
import java.io.IOException

/** See `NATIVE_TOUR` in scenario.ts. */
suspend fun Phone.tour(): Report = buildMap {
    val account = openAccount()
    val key = BackupKey.generate()
    val code = account.newRecoveryCode()
    account.turnOn(passcode, code, key).requireDone()
    put("keepsOwnKey", account.exportKey() == key)
    put("printsKey", key.toHex() in account.prepareBackup().toString())
    account.addPasskey(
        name = "phone",
        relyingParty = RelyingParty("vault.example", "Example"),
        user = PasskeyUser(user, user),
        createPasskey = { post("/createPasskey", it) },
        getPasskey = { post("/getPasskey", it) },
    ).requireDone()
    account.setSecret("seed", byteArrayOf(0, -1, -128)).requireDone()

    val second = openAccountOn("second")
    put("guessesAfterWrong", (second.unlock("11111111") as ActionResult.Wrong).guessesLeft)
    second.unlockWithRecoveryCode(code).requireDone()
    second.unlockWithPasskey { post("/getPasskey", it) }.requireDone()
    put("unlocked", second.exportKey() == key)

    account.removeMethod(account.state.value.methods.single { it.name == "phone" }.id).requireDone()
    put("endedByRotation", account.reportLostDevice("55190273").requireDone().ended?.map { it.kind.value })
    put("keepsEarlierKey", account.keysForRestore().last() == key)
    put("secondScreen", second.refresh().screen.value)
    put("moved", account.move().moved?.moved?.size)
    put("resumed", account.resumeChanges().size)
    put("secret", account.secrets().secrets?.get("seed")?.map { it.toUByte().toInt() })
    account.turnOff(listOf(Loss.BACKUPS)).requireDone()
    put("screenAtLast", account.state.value.screen.value)

    val refusal = IllegalStateException("the person has left the screen")
    val refusing = openAccount(File("${setting("folder")}-refusing")) { throw refusal }
    put("callbackErrorIsRethrown", runCatching { refusing.exportKey() }.exceptionOrNull() === refusal)
    put("offlineLogin", isOfflineLoginRetryable())
    put("unusableFolder", openAccount(File(setting("caFile"), "state")).refresh().problem?.code)
}

private suspend fun Phone.isOfflineLoginRetryable(): Boolean {
    val folder = File("${setting("folder")}-offline")
    val account = Holdfast.openBackupAccount(setting("profile"), folder, user, MemoryKeyStore(), httpClient = client) {
        throw IOException()
    }
    val error = runCatching { account.overview() }.exceptionOrNull() as HoldfastException
    return error.isRetryable && error.cause is IOException
}
