package app

import holdfast.BackupKey
import holdfast.Holdfast
import holdfast.HoldfastException
import holdfast.PasscodeState
import holdfast.PasskeyUser
import holdfast.Recovered
import holdfast.RecoveredByContacts
import holdfast.RecoveredByPasskey
import holdfast.RelyingParty
import holdfast.Vault
import kotlinx.coroutines.delay
import java.io.File
import java.io.IOException

suspend fun Phone.tour(): Report = buildMap {
    val vault = connect()
    val key = BackupKey.generate()
    put("statusAtFirst", vault.passcodeState())
    put("weakPasscode", codeOf { vault.store("123456", key) })
    val weak = runCatching { vault.store("240685", key) }.exceptionOrNull() as HoldfastException
    put("refusalReason", weak.evidence["reason"])
    val offline = runCatching {
        Holdfast.connect(setting("profile"), File(setting("folder")), httpClient = client) { throw IOException() }
    }.exceptionOrNull() as HoldfastException
    put("offlineLogin", offline.isRetryable && offline.cause is IOException)
    vault.store(passcode, key)
    put("guessesAfterWrong", (vault.recover("11111111") as Recovered.Wrong).guessesLeft)
    val recovered = vault.recover(passcode) as Recovered.Opened
    put("recovered", recovered.key == key)
    put("printsKey", key.toHex() in recovered.toString())

    var code = ""
    vault.addRecoveryCode(key) { code = it }
    val refusal = IllegalStateException("the person has left the screen")
    val refused = runCatching { vault.addRecoveryCode(key) { throw refusal } }
    put("showErrorIsRethrown", refused.exceptionOrNull() === refusal)
    put("recoveredWithCode", (vault.recoverWithCode(code) as Recovered.Opened).key == key)

    vault.addPasskey(
        key,
        name = "phone",
        relyingParty = RelyingParty("vault.example", "Example"),
        user = PasskeyUser(user, user),
        createPasskey = { post("/createPasskey", it) },
        getPasskey = { post("/getPasskey", it) },
    )
    val byPasskey = vault.recoverWithPasskey { post("/getPasskey", it) }
    put("recoveredWithPasskey", (byPasskey as RecoveredByPasskey.Opened).key == key)

    vault.addContact(key, "Zoë 🙂", waitSeconds = 1) { code = it }
    put("contacts", vault.contacts(key).names)
    var helped = vault.recoverWithContacts(listOf(code))
    while (helped is RecoveredByContacts.Waiting) {
        delay(helped.waitMs)
        helped = vault.recoverWithContacts(listOf(code))
    }
    put("recoveredWithContacts", (helped as RecoveredByContacts.Opened).key == key)

    vault.setSecret(key, "seed", byteArrayOf(0, -1, -128))
    val methods = vault.account.overview().methods
    put("methods", methods.map { it.kind.value }.sorted())
    vault.account.remove(methods.single { it.name == "phone" }, key)

    val rotated = vault.rotate(key, "55190273")
    val newKey = rotated.key
    put("endedByRotation", rotated.ended.map { it.kind.value }.sorted())
    put("oldKey", vault.checkKey(key).value)
    put("keepsEarlierKey", key in vault.earlierKeys(newKey))
    put("moved", vault.move(newKey).moved.size)
    put("secret", vault.secrets(newKey).getValue("seed").map { it.toUByte().toInt() })
    vault.setSecret(newKey, "seed", null)
    put("secretsAfterRemoval", vault.secrets(newKey).size)
    vault.delete(newKey)
    put("statusAtLast", vault.passcodeState())

    vault.close()
    put("afterClose", codeOf { vault.status() })
    put("unusableFolder", codeOf { connect(File(setting("caFile"), "state")) })
}

private suspend fun Vault.passcodeState() = when (status().passcode) {
    PasscodeState.Nothing -> "nothing"
    PasscodeState.Locked -> "locked"
    is PasscodeState.Stored -> "stored"
}

private inline fun codeOf(call: () -> Unit): String? = try {
    call()
    null
} catch (error: HoldfastException) {
    error.code.value
}
