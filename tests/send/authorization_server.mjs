// A real authorization server with two clients, of which one must post its credentials and name a resource. Prints its URL, and then a line for each access token that it issues.
//
//   node authorization_server.mjs PACKAGES
import { createServer } from "node:http";

const { Provider, errors } = await import(`${process.argv[2]}/oidc-provider/lib/index.js`);
const server = createServer().listen(0, "127.0.0.1", () => {
  const url = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(url, {
    clients: [{
      client_id: "recadero",
      client_secret: "s3cret /+",
      grant_types: ["client_credentials"],
      redirect_uris: [],
      response_types: [],
    }, {
      client_id: "urn:acme:hooks",
      client_secret: "s3cret /+",
      token_endpoint_auth_method: "client_secret_post",
      grant_types: ["client_credentials"],
      redirect_uris: [],
      response_types: [],
    }],
    features: {
      clientCredentials: { enabled: true },
      devInteractions: { enabled: false },
      resourceIndicators: {
        defaultResource(context, client) {
          if (client.clientId !== "recadero") throw new errors.InvalidTarget();
        },
        getResourceServerInfo(context, resource) {
          if (resource !== "https://api.acme.example/") throw new errors.InvalidTarget();
          // The server itself accepts either way.
          if (context.headers.authorization) throw new errors.InvalidClientAuth();
          return { scope: "events", accessTokenFormat: "opaque" };
        },
      },
    },
    scopes: ["events"],
    ttl: { ClientCredentials: 600 },
  });
  provider.on("client_credentials.saved", (token) => console.log(`Bearer ${token.jti}`));
  server.on("request", provider.callback());
  console.log(`${url}/token`);
});
// Ends with the test.
process.stdin.on("end", () => process.exit()).resume();
