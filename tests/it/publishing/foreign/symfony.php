<?php
// Publishes with Symfony Messenger and its JSON serializer, to the exchange of docs/guides/sources.md.

namespace App\Message;

use Symfony\Component\Messenger\Bridge\Amqp\Transport\AmqpSender;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\Connection;
use Symfony\Component\Messenger\Envelope;
use Symfony\Component\Messenger\Transport\Serialization\Serializer;

foreach (['Messenger/Bridge/Amqp', 'Serializer', 'PropertyAccess'] as $component) {
    require "Symfony/Component/$component/autoload.php";
}

final class OrderPaid
{
    public function __construct(public string $eventId, public int $tenant, public float $total)
    {
    }
}

$options = ['exchange' => ['name' => 'messages', 'type' => 'topic'], 'auto_setup' => false, 'confirm_timeout' => 30];
$sender = new AmqpSender(Connection::fromDsn($argv[1], $options), Serializer::create());
$sender->send(new Envelope(new OrderPaid('symfony-1', 7, 12.5)));
