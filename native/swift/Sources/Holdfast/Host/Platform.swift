import Foundation

#if os(Linux)
  import FoundationNetworking
#endif

/// All that differs between Linux and Apple's systems, besides imports.
enum Platform {
  #if os(Linux)
    static func times(of info: stat) -> (modified: timespec, changed: timespec) { (info.st_mtim, info.st_ctim) }

    static func sync(_ descriptor: Int32) -> Int32 { fsync(descriptor) }

    static func withAutoreleasePool(_ work: () -> Void) { work() }

    static func excludeFromCloudBackup(_ folder: URL) throws {}

    /// Here a stream would be sent in chunks, which S3 refuses. Bytes are not rewound either.
    static func setOneShotBody(_ body: Data, of request: inout URLRequest) { request.httpBody = body }
  #else
    // Apple only: no test compiles this branch.
    static func times(of info: stat) -> (modified: timespec, changed: timespec) {
      (info.st_mtimespec, info.st_ctimespec)
    }

    /// `fsync` leaves the data in the drive's cache, but is all that some file systems have.
    static func sync(_ descriptor: Int32) -> Int32 {
      if fcntl(descriptor, F_FULLFSYNC) != -1 { return 0 }
      return errno == ENOTSUP || errno == ENOTTY || errno == EINVAL ? fsync(descriptor) : -1
    }

    static func withAutoreleasePool(_ work: () -> Void) { autoreleasepool { work() } }

    static func excludeFromCloudBackup(_ folder: URL) throws {
      try (folder as NSURL).setResourceValue(true, forKey: .isExcludedFromBackupKey)
    }

    /// URLSession repeats a PUT after a lost connection, unless it must ask its delegate for a new stream.
    static func setOneShotBody(_ body: Data, of request: inout URLRequest) {
      request.httpBodyStream = InputStream(data: body)
      request.setValue(String(body.count), forHTTPHeaderField: "Content-Length")
    }
  #endif
}
