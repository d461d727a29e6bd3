// The app of test/native/scenario.ts.
let device: Device = try readSettings()

switch CommandLine.arguments[1] {
case "tour": try await show(device.tour())
case "extras": try await show(device.extras())
case "backup": try await show(device.backup())
case "restore": try await show(device.restore())
case "cancel": try await show(device.cancel())
case "account": try await show(device.account())
case "without-fleet": try await show(device.withoutFleet())
case "refresh": try await show(device.refresh())
case "commands": try await Commands(device).runAll()
default: fatalError("there is no such step")
}
