// Reads `{vendor, requests}` on stdin, each request as `{secret, headers, body}`, and prints a list that says for each whether the
// vendor's library accepts it.
const { vendors } = require("./vendors.js");

(async () => {
  const { vendor, requests } = JSON.parse(require("fs").readFileSync(0, "utf8"));
  const accepts = async (request) => vendors[vendor](request);
  const refused = (error) => {
    console.error(`${vendor}: ${error.message}`);
    return false;
  };
  console.log(JSON.stringify(await Promise.all(requests.map((request) => accepts(request).catch(refused)))));
})();
