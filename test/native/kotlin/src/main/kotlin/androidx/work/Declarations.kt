// As much of WorkManager as the manual's worker needs to compile, from its API reference. Only Google's repository
// has the library.
package androidx.work

import android.content.Context

class WorkerParameters

abstract class ListenableWorker(val applicationContext: Context) {
    abstract class Result {
        companion object {
            fun success(): Result = error("only declared")

            fun retry(): Result = error("only declared")

            fun failure(): Result = error("only declared")
        }
    }
}

abstract class CoroutineWorker(appContext: Context, params: WorkerParameters) : ListenableWorker(appContext) {
    abstract suspend fun doWork(): Result
}
