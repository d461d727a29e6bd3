package holdfast

import android.content.Context
import android.security.keystore.KeyGenParameterSpec
import android.security.keystore.KeyProperties
import holdfast.internal.EncryptedFiles
import holdfast.internal.WrappingKeys
import java.io.File
import java.security.Key
import java.security.KeyStore
import javax.crypto.KeyGenerator

/**
 * Keeps backup keys in files in `noBackupFilesDir`, encrypted under keys of the Android Keystore. They can be read from
 * the first unlock after a restart on, also while the screen is locked. Only one process may use it.
 *
 * **Untried on a device.** The tests run its files and its encryption with a software provider's keys.
 */
public class AndroidKeyStore(context: Context) :
    BackupKeyStore by EncryptedFiles(File(context.noBackupFilesDir, "holdfast-keys"), KeystoreKeys)

private object KeystoreKeys : WrappingKeys {
    private const val PROVIDER = "AndroidKeyStore"

    override fun find(alias: String): Key? = KeyStore.getInstance(PROVIDER).apply { load(null) }.getKey(alias, null)

    /** The key does not require an unlocked screen, because scheduled backups run in the background. */
    override fun generate(alias: String): Key {
        val spec = KeyGenParameterSpec.Builder(alias, KeyProperties.PURPOSE_ENCRYPT or KeyProperties.PURPOSE_DECRYPT)
            .setKeySize(256)
            .setBlockModes(KeyProperties.BLOCK_MODE_GCM)
            .setEncryptionPaddings(KeyProperties.ENCRYPTION_PADDING_NONE)
            .build()
        return KeyGenerator.getInstance(KeyProperties.KEY_ALGORITHM_AES, PROVIDER).apply { init(spec) }.generateKey()
    }
}
