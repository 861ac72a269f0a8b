// Runs oidc-provider on a port of loopback, with one client and a form that takes any name. Its access tokens are JWTs
// that last for the given seconds, and each refresh token works once. Prints each grant, and ends with stdin.
//
//   node provider.js PORT REDIRECT_URI TOKEN_SECONDS
'use strict'

const { generateKeyPairSync } = require('crypto')
const { createServer } = require('http')
const { createRequire } = require('module')
const path = require('path')

const [port, redirectUri, seconds] = process.argv.slice(2)
const installed = createRequire(path.join(process.env.OTTLA_NODE_MODULES, 'package.json'))
const RESOURCE = 'urn:ottla'
const FORM = `<!DOCTYPE html><html lang="en"><title>Provider</title><main><form>
  <p><label>Account <input name="account"></label><p><button>Sign in</button></form></main>`

const settings = {
  clients: [
    {
      client_id: 'console',
      client_secret: 'a secret+with:signs',
      redirect_uris: [redirectUri],
      grant_types: ['authorization_code', 'refresh_token'],
    },
  ],
  jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
  pkce: { required: () => true },
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  ttl: { AccessToken: Number(seconds) },
  features: {
    devInteractions: { enabled: false },
    resourceIndicators: {
      defaultResource: () => RESOURCE,
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({ scope: 'kafka', audience: 'ottla', accessTokenFormat: 'jwt' }),
    },
  },
}

async function interact(provider, request, response) {
  const accountId = new URL(request.url, provider.issuer).searchParams.get('account')
  if (!accountId) return response.setHeader('Content-Type', 'text/html').end(FORM)
  const grant = new provider.Grant({ accountId, clientId: 'console' })
  grant.addOIDCScope('openid')
  grant.addResourceScope(RESOURCE, 'kafka')
  const result = { login: { accountId }, consent: { grantId: await grant.save() } }
  return provider.interactionFinished(request, response, result)
}

async function main() {
  const { Provider } = await import(installed.resolve('oidc-provider'))
  // For a browser, localhost is another site than the console at 127.0.0.1.
  const provider = new Provider(`http://localhost:${port}`, settings)
  provider.on('grant.success', (context) => console.log(`granted ${context.oidc.params.grant_type}`))
  provider.on('grant.error', (_, error) => console.log(`refused ${error.error_detail}`))
  provider.on('authorization.error', (_, error) => console.error(error))
  provider.on('server_error', (_, error) => console.error(error))
  const respond = provider.callback()
  const route = (request, response) =>
    request.url.startsWith('/interaction/') ? interact(provider, request, response) : respond(request, response)
  createServer(route).listen(port, '127.0.0.1', () => console.log('ready'))
  process.stdin.on('end', () => process.exit()).resume()
}

main()
