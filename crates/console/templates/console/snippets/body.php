<?php
// WEBHOOK_SECRET=whsec_... php -S 127.0.0.1:3000 receiver.php
function is_genuine(string $body): bool
{
    // The key is the whole secret, including whsec_.
    $expected = base64_encode(hash_hmac('sha256', $body, getenv('WEBHOOK_SECRET'), true));
    return hash_equals($expected, $_SERVER['HTTP_X_WEBHOOK_SIGNATURE'] ?? '');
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
error_log($event['event_type'] . ' ' . $event['event_id']); // Store the event here. Ignore ids that you already have.
if ($event['event_type'] === 'endpoint.verification') {
    echo $event['challenge']; // Confirms that this URL wants events.
}
