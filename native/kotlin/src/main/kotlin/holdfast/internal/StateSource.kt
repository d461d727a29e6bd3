package holdfast.internal

import holdfast.HoldfastException
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.collectLatest
import kotlinx.coroutines.flow.distinctUntilChanged
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonElement

/** Turns the states that the script reports, one at a time, into a flow. The first comes before the object exists. */
internal class StateSource<T>(decode: (JsonElement) -> T) {
    @Volatile
    private var states: MutableStateFlow<T>? = null

    val callback = Callback.of({ state: T -> set(state) }, decode)

    private fun set(state: T) {
        states = states?.apply { value = state } ?: MutableStateFlow(state)
    }

    /** The script keeps the state up to date only while the flow has collectors, so that no timer runs for nobody. */
    fun flowOf(remote: Remote): StateFlow<T> {
        val flow = checkNotNull(states)
        remote.scope.launch {
            flow.subscriptionCount.map { it > 0 }.distinctUntilChanged().collectLatest { isObserved ->
                try {
                    if (isObserved) remote.call("state.observe") {}
                } catch (_: HoldfastException) {
                    // The object is closed, and the flow keeps its last state.
                }
            }
        }
        return flow.asStateFlow()
    }
}
