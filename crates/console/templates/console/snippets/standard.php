<?php
// WEBHOOK_SECRET=whsec_... php -S 127.0.0.1:3000 receiver.php
function is_genuine(string $body): bool
{
    $id = $_SERVER['HTTP_WEBHOOK_ID'] ?? '';
    $timestamp = $_SERVER['HTTP_WEBHOOK_TIMESTAMP'] ?? '';
    // Refuse old requests: someone may have recorded them.
    if (!ctype_digit($timestamp) || abs(time() - (int) $timestamp) > 300) {
        return false;
    }
    $key = base64_decode(preg_replace('/^whsec_/', '', getenv('WEBHOOK_SECRET')));
    $expected = 'v1,' . base64_encode(hash_hmac('sha256', "$id.$timestamp.$body", $key, true));
    // While the secret is rotated, there is one signature for each secret.
    foreach (explode(' ', $_SERVER['HTTP_WEBHOOK_SIGNATURE'] ?? '') as $signature) {
        if (hash_equals($expected, $signature)) {
            return true;
        }
    }
    return false;
}

$body = file_get_contents('php://input'); // Verify the raw bytes, not parsed JSON.
if (!is_genuine($body)) {
    http_response_code(401);
    return;
}
$event = json_decode($body, true);
if (isset($_SERVER['HTTP_X_WEBHOOK_BATCH'])) {
    // Store each event. Ignore ids that you have; webhook-id only names the batch.
    foreach ($event['events'] as $member) {
        error_log($member['type'] . ' ' . $member['id']);
    }
    return;
}
error_log($event['event_type'] . ' ' . $_SERVER['HTTP_WEBHOOK_ID']); // Store the event here.
if ($event['event_type'] === 'endpoint.verification') {
    echo $event['challenge']; // Confirms that this URL wants events.
}
