import Foundation

#if os(Linux)
  import FoundationNetworking
#endif

/// How an account and its backups use `URLSession`. By default they trust the certificates that the system trusts,
/// and for the nodes those of the profile's `ca`.
public struct HTTPOptions: Sendable {
  public typealias ChallengeHandler =
    @Sendable (URLAuthenticationChallenge) -> (URLSession.AuthChallengeDisposition, URLCredential?)

  let configure: @Sendable (URLSessionConfiguration) -> Void
  let onChallenge: ChallengeHandler

  /// - Parameters:
  ///   - configure: Changes an ephemeral configuration, as for a proxy. The cache and cookies stay off.
  ///   - onChallenge: Decides on a server's certificate, as for pinning.
  public init(
    configure: @escaping @Sendable (URLSessionConfiguration) -> Void = { _ in },
    onChallenge: @escaping ChallengeHandler = { _ in (.performDefaultHandling, nil) }
  ) {
    self.configure = configure
    self.onChallenge = onChallenge
  }
}
