package holdfast

import holdfast.internal.Primitives
import java.security.MessageDigest

/** The 32 bytes that an account keeps, and that encrypt its backups. Printing it shows nothing of them. */
public class BackupKey private constructor(
    // Transient, so that loggers that serialise by reflection leave it out.
    @Transient private val bytes: ByteArray,
) {
    /** Gives a copy of the secret bytes. */
    public fun toBytes(): ByteArray = bytes.copyOf()

    /** Returns the secret as 64 hex digits, as the TypeScript SDK and the CLI take it. */
    public fun toHex(): String = bytes.toHexString()

    /** Compares in constant time. */
    override fun equals(other: Any?): Boolean = other is BackupKey && MessageDigest.isEqual(bytes, other.bytes)

    /** Is the same for all keys, because hash codes end up in logs. */
    override fun hashCode(): Int = 0

    override fun toString(): String = "BackupKey(redacted)"

    public companion object {
        private const val BYTES = 32
        private val HEX = Regex("[0-9a-fA-F]{64}")

        /** Makes a new key with the system's secure generator. */
        public fun generate(): BackupKey = BackupKey(Primitives.random(BYTES))

        /** @throws HoldfastException with [ErrorCode.MALFORMED] unless there are 32 bytes */
        public fun fromBytes(bytes: ByteArray): BackupKey {
            if (bytes.size != BYTES) throw HoldfastException(ErrorCode.MALFORMED, "a backup key has 32 bytes")
            return BackupKey(bytes.copyOf())
        }

        /** @throws HoldfastException with [ErrorCode.MALFORMED] unless there are 64 hex digits */
        public fun fromHex(hex: String): BackupKey {
            if (!HEX.matches(hex)) throw HoldfastException(ErrorCode.MALFORMED, "a backup key has 64 hex digits")
            return BackupKey(hex.hexToByteArray())
        }
    }
}
