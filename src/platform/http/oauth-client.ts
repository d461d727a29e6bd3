/** OAuth client authentication at an OpenID provider, shared by the CLI and the token exchange. */
import * as oauth from 'oauth4webapi';

/** RFC 6749, section 2.3.1. The secret goes into the form, unless the provider takes it only in the header. */
export function clientAuth(server: oauth.AuthorizationServer, secret: string | undefined): oauth.ClientAuth {
  if (secret === undefined) return oauth.None();
  const methods = server.token_endpoint_auth_methods_supported ?? [];
  const needsHeader = methods.includes('client_secret_basic') && !methods.includes('client_secret_post');
  return needsHeader ? oauth.ClientSecretBasic(secret) : oauth.ClientSecretPost(secret);
}
