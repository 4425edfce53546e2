<?php
// Receives webhooks. Needs no packages.
//
//     WEBHOOK_SECRET=whsec_... php -S 127.0.0.1:3000 receiver.php
//
// Set WEBHOOK_SCHEME=body to check X-Webhook-Signature instead of webhook-signature.
// While you rotate the secret, list both secrets: WEBHOOK_SECRET=whsec_new...,whsec_previous...
// For several workspaces, name the owner of each secret: WEBHOOK_SECRET="acme whsec_...,globex whsec_..."

const TOLERANCE_SECONDS = 5 * 60;

// webhook-signature also covers the id and the timestamp, which prevents replay attacks.
function verify_standard(string $secret, string $body): bool
{
    $id = $_SERVER['HTTP_WEBHOOK_ID'] ?? '';
    $timestamp = $_SERVER['HTTP_WEBHOOK_TIMESTAMP'] ?? '';
    if (!ctype_digit($timestamp) || abs(time() - (int) $timestamp) > TOLERANCE_SECONDS) {
        return false;
    }
    $key = base64_decode(preg_replace('/^whsec_/', '', $secret));
    $expected = base64_encode(hash_hmac('sha256', "$id.$timestamp.$body", $key, true));
    $found = false;
    // During a rotation, there is one signature for each secret.
    foreach (explode(' ', $_SERVER['HTTP_WEBHOOK_SIGNATURE'] ?? '') as $signature) {
        $found = hash_equals("v1,$expected", $signature) || $found;
    }
    return $found;
}

// X-Webhook-Signature covers only the body. The key is the whole secret as a string, including whsec_.
function verify_body(string $secret, string $body): bool
{
    $expected = base64_encode(hash_hmac('sha256', $body, $secret, true));
    return hash_equals($expected, $_SERVER['HTTP_X_WEBHOOK_SIGNATURE'] ?? '');
}

// Returns the workspace of a request, or null if no secret has signed it. X-Webhook-Workspace is not signed, so a secret
// with an owner is valid only for that workspace.
function verified_workspace(string $body): ?string
{
    $verify = getenv('WEBHOOK_SCHEME') === 'body' ? 'verify_body' : 'verify_standard';
    $claimed = $_SERVER['HTTP_X_WEBHOOK_WORKSPACE'] ?? '';
    foreach (explode(',', getenv('WEBHOOK_SECRET') ?: '') as $entry) {
        [$owner, $secret] = str_contains($entry, ' ') ? explode(' ', $entry, 2) : [$claimed, $entry];
        // Anyone can sign with an empty secret.
        if ($secret !== '' && ($claimed === '' || $claimed === $owner) && $verify($secret, $body)) {
            return $owner;
        }
    }
    return null;
}

// Returns the id and the JSON of each event in a request, in order, or null if it is not a valid batch.
function events_of(string $body): ?array
{
    if (!isset($_SERVER['HTTP_X_WEBHOOK_BATCH'])) {
        return [[$_SERVER['HTTP_WEBHOOK_ID'], $body]];
    }
    // A text can end in half an emoji, for which json_decode would refuse the whole batch.
    $escapes = '/\\\\(?:ud[89ab]..\\\\ud[c-f]..|(ud[89a-f]..)|.)/i';
    $body = preg_replace_callback($escapes, fn ($match) => isset($match[1]) ? '\ufffd' : $match[0], $body);
    $members = json_decode($body)->events ?? null;
    // An event can arrive again in a batch with another webhook-id, so recognise repeats by the id of each member.
    return is_array($members) ? array_map(fn ($member) => [$member->id, json_encode($member->payload)], $members) : null;
}

// Returns whether an event is new, and remembers it. Here, each event is a file that can be created only once. In
// production, use a unique key of workspace and id, and write it in the transaction that stores the event.
function is_new(string $workspace, string $id): bool
{
    $inbox = getenv('WEBHOOK_INBOX') ?: sys_get_temp_dir() . '/webhooks';
    @mkdir($inbox);
    return (bool) @fopen($inbox . '/' . hash('sha256', "$workspace\n$id"), 'x');
}

// Verify the raw bytes: they change if you parse the JSON and serialize it again.
$body = file_get_contents('php://input');
$workspace = verified_workspace($body);
if ($workspace === null) {
    http_response_code(401);
    return;
}
// A new URL has to confirm that it wants events.
if (($_SERVER['HTTP_X_WEBHOOK_EVENT'] ?? '') === 'endpoint.verification') {
    echo json_decode($body, true)['challenge'];
    return;
}
$events = events_of($body);
if ($events === null) {
    http_response_code(400);
    return;
}
foreach ($events as [$id, $payload]) {
    if (!is_new($workspace, $id)) {
        continue;
    }
    // Add the event to a queue here and process it in a worker: the response must not wait for that.
    error_log("handled $id " . strlen($payload) . " $workspace");
}
// Respond with 200 to a duplicate, too.
http_response_code(200);
