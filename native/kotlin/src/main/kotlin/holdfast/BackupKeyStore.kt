package holdfast

/**
 * Where a device keeps backup keys. On Android, use [AndroidKeyStore].
 *
 * Its items must reach no other device, and background work must be able to read them. Its calls run on background
 * threads and are never cancelled, so they must end by themselves.
 */
public interface BackupKeyStore {
    /** Gives null only if the item is known not to exist. While the store cannot be read, it must throw. */
    public suspend fun getItem(name: String): String?

    /** Replaces the item atomically, and returns once that is durable. If it throws, the old or the new text is there. */
    public suspend fun setItem(name: String, text: String)
}
