// swift-tools-version: 6.0
// An app that takes Holdfast from a git URL. test/native/swift-build.ts builds it.
import PackageDescription

let package = Package(
  name: "App",
  platforms: [.macOS(.v13)],
  dependencies: [.package(url: Context.environment["HOLDFAST_GIT_URL"] ?? "", branch: "main")],
  targets: [
    // Apple's systems have this module.
    .systemLibrary(name: "SQLite3", path: "SQLite3"),
    .executableTarget(
      name: "App", dependencies: ["SQLite3", .product(name: "Holdfast", package: "holdfast")], path: "Sources"),
  ]
)
