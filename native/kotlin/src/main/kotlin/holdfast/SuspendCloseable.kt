package holdfast

/** An account or its backups. It keeps its keys and the app's callbacks until it is closed. */
public interface SuspendCloseable {
    /**
     * Aborts the running calls, and returns once they have ended. It also closes the objects that came from this one.
     * It works in a cancelled coroutine, and may be repeated.
     */
    public suspend fun close()
}

/** Runs [block], and then closes this, also after an error or a cancellation. */
public suspend inline fun <T : SuspendCloseable, R> T.use(block: (T) -> R): R {
    try {
        return block(this)
    } finally {
        close()
    }
}
