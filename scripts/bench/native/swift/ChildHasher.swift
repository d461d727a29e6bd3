import Foundation

@testable import Holdfast

/// Runs Argon2id in another process, so that it adds nothing to the CPU time of this one.
enum ChildHasher {
  private static let worker = Worker(name: "child hasher")

  static func hash(_ input: JSON) async throws -> Data {
    try await worker.run {
      let (child, output) = (Process(), Pipe())
      child.executableURL = URL(fileURLWithPath: CommandLine.arguments[0])
      child.arguments = try ["hash", input.text()]
      child.standardOutput = output
      try child.run()
      return output.fileHandleForReading.readDataToEndOfFile()
    }
  }

  static func serve() async throws {
    let input = try ScriptContext().make(.string(CommandLine.arguments[2])).parsed()
    try await FileHandle.standardOutput.write(Argon2id.hash(input))
  }
}
