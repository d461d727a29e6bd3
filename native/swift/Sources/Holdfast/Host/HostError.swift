import Foundation

#if os(Linux)
  import FoundationNetworking
#endif

/// An error whose message holds no secret, so that the script and the app may see it.
struct HostError: Error {
  let message: String

  init(_ message: String) {
    self.message = message
  }

  /// The description of a foreign error may quote a token or a signed URL.
  init(redacting error: any Error) {
    if let code = (error as? URLError)?.code {
      message = "\(Self.networkFailures[code] ?? "the request failed") (URLError \(code.rawValue))"
    } else {
      message = (error as? HostError)?.message ?? String(describing: type(of: error))
    }
  }

  /// A file that iOS has locked gives `EPERM`. The script takes only `ENOENT` for a missing one.
  init(errno code: Int32, subject: String) {
    message = "\(Self.posixNames[code] ?? "EIO"): \(String(cString: strerror(code))): \(subject)"
  }

  private static let posixNames: [Int32: String] = [
    EACCES: "EACCES", EBUSY: "EBUSY", EDQUOT: "EDQUOT", EEXIST: "EEXIST", EFBIG: "EFBIG", EILSEQ: "EILSEQ",
    EINVAL: "EINVAL", EISDIR: "EISDIR", ELOOP: "ELOOP", EMFILE: "EMFILE", ENAMETOOLONG: "ENAMETOOLONG",
    ENOENT: "ENOENT", ENOMEM: "ENOMEM", ENOSPC: "ENOSPC", ENOTDIR: "ENOTDIR", ENOTEMPTY: "ENOTEMPTY",
    EPERM: "EPERM", EROFS: "EROFS", EXDEV: "EXDEV",
  ]

  private static let networkFailures: [URLError.Code: String] = [
    .appTransportSecurityRequiresSecureConnection: "App Transport Security forbids the connection",
    .cannotConnectToHost: "the server takes no connection",
    .cannotFindHost: "the server's name is unknown",
    .networkConnectionLost: "the connection was lost",
    .notConnectedToInternet: "the device is offline",
    .secureConnectionFailed: "the TLS handshake failed",
    .serverCertificateUntrusted: "the server's certificate is not trusted",
  ]
}
