package holdfast.internal

import kotlinx.coroutines.CoroutineDispatcher
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.asCoroutineDispatcher
import java.util.concurrent.Executors

/** Has no limit of threads, so that blocked requests and callbacks cannot hold up their own cancellation. */
internal val ioThreads: CoroutineDispatcher = Dispatchers.IO.limitedParallelism(Int.MAX_VALUE)

/** For work that the script starts and aborts, and that belongs to no coroutine of the app. */
internal val background: CoroutineScope = CoroutineScope(SupervisorJob() + ioThreads)

/** The thread starts with its first task, and does not keep a JVM from ending. */
internal fun singleThread(name: String, stackBytes: Long) = Executors
    .newSingleThreadExecutor { Thread(null, it, name, stackBytes).apply { isDaemon = true } }
    .asCoroutineDispatcher()
