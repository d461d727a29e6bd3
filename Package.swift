// swift-tools-version: 6.0
// The package for iOS apps (docs/integrate/ios.md). SwiftPM looks for this file only at the top of a repository.
import PackageDescription

let sources = "native/swift/Sources"

var libraries: [Target] = [
  .target(name: "HoldfastArgon2", path: "\(sources)/Argon2"),
  .systemLibrary(name: "HoldfastZlib", path: "\(sources)/Zlib"),
]

/// Only the tests use SQLite. Apple's systems have a module for it.
var testLibraries: [Target] = []

#if os(Linux)
  libraries += [
    .systemLibrary(
      name: "LinuxJavaScriptCore", path: "\(sources)/Linux/JavaScriptCore", pkgConfig: "javascriptcoregtk-4.1"),
    .systemLibrary(name: "LinuxOpenSSL", path: "\(sources)/Linux/OpenSSL"),
    .target(name: "LinuxCryptoKit", dependencies: ["LinuxOpenSSL"], path: "\(sources)/Linux/CryptoKit"),
  ]
  testLibraries += [.systemLibrary(name: "LinuxSQLite", path: "\(sources)/Linux/SQLite")]
#endif

let package = Package(
  name: "Holdfast",
  platforms: [.iOS(.v16), .macOS(.v13)],
  products: [.library(name: "Holdfast", targets: ["Holdfast"])],
  targets: libraries + testLibraries + [
    .target(
      name: "Holdfast",
      dependencies: libraries.map { .target(name: $0.name) },
      path: "\(sources)/Holdfast",
      resources: [.copy("Resources/embedded.js"), .copy("Resources/PrivacyInfo.xcprivacy")]
    ),
    .testTarget(
      name: "HoldfastTests",
      dependencies: ["Holdfast", "HoldfastArgon2"] + testLibraries.map { .target(name: $0.name) },
      path: "native/swift/Tests"
    ),
  ]
)
