import Foundation

#if os(Linux)
  import FoundationNetworking
#else
  internal import Security  // Apple only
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

    /// Here URLSession asks no delegate about a certificate.
    static let takesAuthorities = false

    static func credential(for space: URLProtectionSpace, under authorities: String) throws -> URLCredential? { nil }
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

    static let takesAuthorities = true

    /// Checks a server's certificate against the authorities in this PEM text alone. Nil for any other challenge.
    static func credential(for space: URLProtectionSpace, under authorities: String) throws -> URLCredential? {
      guard space.authenticationMethod == NSURLAuthenticationMethodServerTrust, !space.isProxy(),
        let trust = space.serverTrust
      else { return nil }
      let anchors = certificates(inPEM: authorities).compactMap { SecCertificateCreateWithData(nil, $0 as CFData) }
      guard !anchors.isEmpty, SecTrustSetAnchorCertificates(trust, anchors as CFArray) == errSecSuccess else {
        throw HostError("\"ca\" of the profile cannot be read")
      }
      var failure: CFError?
      guard SecTrustEvaluateWithError(trust, &failure) else {
        throw HostError("the server's certificate is not trusted: \(failure?.localizedDescription ?? "unknown")")
      }
      return URLCredential(trust: trust)
    }
  #endif

  /// The DER of each certificate.
  static func certificates(inPEM text: String) -> [Data] {
    text.components(separatedBy: "-----BEGIN CERTIFICATE-----").dropFirst().compactMap { block in
      Data(base64Encoded: String(block.prefix { $0 != "-" }.filter { !$0.isWhitespace }))
    }
  }
}
