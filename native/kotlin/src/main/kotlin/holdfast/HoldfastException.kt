package holdfast

/**
 * An error of Holdfast. Neither its message nor its evidence holds a secret.
 *
 * @property code Says what to do next.
 * @property evidence Supports the message. Each value is a `String`, a `Long`, a `Double` or a `Boolean`.
 * @property isRetryable The same call may succeed later, and then continues where this one stopped.
 * @param cause What a function of the app threw, if that has led to this error.
 */
public class HoldfastException(
    public val code: ErrorCode,
    override val message: String,
    public val evidence: Map<String, Any> = emptyMap(),
    public val isRetryable: Boolean = false,
    cause: Throwable? = null,
) : Exception(message, cause) {
    override fun toString(): String = "HoldfastException(${code.value}): $message"
}
