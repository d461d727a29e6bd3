package app

/** The app of scenario.ts. */
fun main(args: Array<String>) {
    val steps = mapOf<String, suspend Phone.() -> Report>(
        "refresh" to Phone::refresh,
        "account" to Phone::account,
        "without-fleet" to Phone::withoutFleet,
        "commands" to Phone::commands,
    )
    runStep(scenarioSteps + steps, args)
}
