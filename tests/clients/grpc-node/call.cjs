// Does what ../grpc-python/call.py does.
const grpc = require("@grpc/grpc-js");
require("@grpc/grpc-js-xds").register();

const client = new grpc.Client(process.argv[2], grpc.credentials.createInsecure());
let calls = 0;
setInterval(() => {
  const [number, start] = [calls++, Date.now()];
  const options = { deadline: start + 60_000 };
  client.makeUnaryRequest("/test.Web/Who", Buffer.from, String, "", options, (error, answer) => {
    console.log(`${number} ${start} ${error ? `!${JSON.stringify(error.message)}` : answer}`);
  });
}, 20);
