// For each vendor, a function that verifies a request with its library, as that vendor's customers do.
exports.vendors = {
  async github({ secret, headers, body }) {
    // The package is an ES module, and `import` does not look in NODE_PATH.
    const { verify } = await import(`${process.env.NODE_PATH}/@octokit/webhooks-methods/dist-node/index.js`);
    return verify(secret, body, headers["x-hub-signature-256"]);
  },
  stripe({ secret, headers, body }) {
    return Boolean(require("stripe").webhooks.constructEvent(body, headers["stripe-signature"], secret));
  },
  async shopify({ secret, headers, body }) {
    require("@shopify/shopify-api/adapters/web-api");
    const { shopifyApi, ApiVersion, LogSeverity } = require("@shopify/shopify-api");
    const app = { apiKey: "app", apiSecretKey: secret, hostName: "app.test", apiVersion: ApiVersion.Unstable };
    const shopify = shopifyApi({ ...app, isEmbeddedApp: false, logger: { level: LogSeverity.Error } });
    const rawRequest = new Request("https://app.test/", { method: "POST", headers });
    return (await shopify.webhooks.validate({ rawBody: body, rawRequest })).valid;
  },
  svix({ secret, headers, body }) {
    // Without the others, because the library would fall back on the headers of Standard Webhooks.
    const own = Object.entries(headers).filter(([name]) => name.startsWith("svix-"));
    new (require("svix").Webhook)(secret).verify(body, Object.fromEntries(own));
    return true;
  },
};
