// The steps that scripts/bench/native/main.ts asks for. test/native/swift/run has the settings of the engine.
switch CommandLine.arguments[1] {
case "vault": try await show(Bench().vault())
case "argon2id": try await show(Bench().argon2id())
case "history": try await show(Bench().history())
case "memory": try await show(Bench().memory())
case "hash": try await ChildHasher.serve()
default: fatalError("there is no such step")
}
