package holdfast.internal

import holdfast.BackupKeyStore
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.isActive
import kotlinx.serialization.json.JsonElement
import java.io.IOException

/** A function of the app. The script knows only its number. */
internal class Callback(private val function: suspend (JsonElement) -> Any?) {
    val id = nextId()

    @Volatile
    var lastThrown: Throwable? = null
        private set

    suspend fun call(argument: JsonElement): Any? = try {
        function(argument)
    } catch (error: Throwable) {
        // The end of an aborted run must not hide the error of another.
        if (currentCoroutineContext().isActive) lastThrown = error
        // By this name the script knows a passing fault. The app still gets the original.
        throw if (error is IOException) HostException("NetworkError") else error
    }

    companion object {
        fun <R> of(function: suspend () -> R) = Callback { function() }

        fun <A, R> of(function: suspend (A) -> R, decode: (JsonElement) -> A) =
            Callback { function(decodeSafely(it, decode)) }

        fun of(store: BackupKeyStore) = Callback {
            val name = it["name"].asString()
            val text = it["text"].orNull()?.asString()
            if (text == null) store.getItem(name) else store.setItem(name, text)
        }
    }
}
