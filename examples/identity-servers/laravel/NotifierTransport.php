<?php

// A mail transport for Laravel 10 to 12. See docs/guides/identity-servers.md.
// It ignores a message's From address and custom headers, which come from notifier's account and template.
//
// It adapts emails that notifier would reject: it fills an empty subject, body or file, replaces forbidden characters in file
// names, and sends Cc as Bcc if the provider cannot show a Cc list. An attached email becomes application/octet-stream, which
// Resend may discard. It throws an exception if an email exceeds notifier's limits, in which embedded images count as attachments.
// Several To recipients see each other only if the email shows a Cc list.

namespace App\Mail;

use Illuminate\Queue\Events\JobProcessing;
use Illuminate\Queue\Jobs\SyncJob;
use Illuminate\Support\Facades\Http;
use Illuminate\Support\Facades\Log;
use Illuminate\Support\Facades\Mail;
use Illuminate\Support\Facades\Queue;
use Illuminate\Support\Str;
use Symfony\Component\Mailer\SentMessage;
use Symfony\Component\Mailer\Transport\AbstractTransport;
use Symfony\Component\Mime\Email;
use Symfony\Component\Mime\MessageConverter;
use Symfony\Component\Mime\Part\DataPart;

class NotifierTransport extends AbstractTransport
{
    /** The UUID of the queued job that is running. Unlike the Message-ID, it is the same in every retry. */
    private static ?string $job = null;

    /** @var array<string, int> How many emails this attempt of the job has sent, by the hash of their addresses and subject. */
    private static array $sent = [];

    public static function register(): void
    {
        Mail::extend('notifier', fn (array $config) => new self($config['server'], $config['key'] ?? null, $config['type'] ?? 'laravel_email'));
        Queue::before(function (JobProcessing $event) {
            // A synchronous job is part of its caller, and gets a new UUID each time.
            if (! $event->job instanceof SyncJob) {
                self::startJob($event->job->uuid());
            }
        });
        Queue::looping(fn () => self::startJob(null));
    }

    private static function startJob(?string $uuid): void
    {
        self::$job = $uuid;
        self::$sent = [];
    }

    public function __construct(private string $server, private ?string $apiKey, private string $type)
    {
        parent::__construct();
    }

    public function __toString(): string
    {
        return 'notifier';
    }

    protected function doSend(SentMessage $message): void
    {
        $email = MessageConverter::toEmail($message->getOriginalMessage());
        $addresses = self::listAddresses($email, ccRole: 'cc');
        $identity = self::hash(json_encode([$addresses, $email->getSubject()]));
        $number = (self::$sent[$identity] ?? 0) + 1;
        $key = 'laravel/'.(self::$job ?? Str::uuid())."/$identity/$number";

        $request = Http::timeout(10);
        if ($this->apiKey) {
            $request->withToken($this->apiKey);
        }
        $body = [
            'key' => $key,
            'type' => $this->type,
            'recipient' => self::hash(strtolower($addresses[0]['address'])),
            'to' => ['email' => $addresses],
            'data' => self::encodeContent($email),
            'attachments' => self::encodeAttachments($email),
        ];
        $url = "$this->server/v1/notifications";
        $response = $request->post($url, $body);
        if (str_ends_with($response->json('field') ?? '', '.role')) {
            // The account's provider cannot show a Cc list. The rejected request stored nothing.
            $body['to']['email'] = self::listAddresses($email, ccRole: 'bcc');
            $response = $request->post($url, $body);
        }
        if ($response->json('code') === 'key_reused') {
            // A retry can render different content, such as a new signed URL.
            Log::notice('notifier has already accepted an earlier rendering of this email', ['key' => $key]);
        } else {
            $response->throw();
        }
        if (self::$job !== null) {
            self::$sent[$identity] = $number;
        }
    }

    private static function listAddresses(Email $email, string $ccRole): array
    {
        $addresses = [];
        // To addresses get no role, because some providers allow only the role bcc.
        foreach ([[null, $email->getTo()], [$ccRole, $email->getCc()], ['bcc', $email->getBcc()]] as [$role, $list]) {
            foreach ($list as $address) {
                $addresses[] = array_filter(['address' => $address->getAddress(), 'name' => $address->getName(), 'role' => $role]);
            }
        }

        return $addresses;
    }

    private static function encodeContent(Email $email): array
    {
        $subject = $email->getSubject() ?? '';
        $html = $email->getHtmlBody() ?? '';
        $text = $email->getTextBody() ?? '';
        $references = [];
        foreach ($email->getAttachments() as $part) {
            $id = self::findContentId($part);
            if ($id !== '') {
                $references["cid:$id"] = 'cid:'.self::cleanContentId($id);
            }
        }

        return [
            'subject' => trim($subject) === '' ? '(no subject)' : $subject,
            'html' => strtr($html, $references),
            'text' => trim($html.$text) === '' ? '(no text)' : $text,
            'reply_to' => ($email->getReplyTo()[0] ?? null)?->getAddress() ?? '',
        ];
    }

    private static function encodeAttachments(Email $email): array
    {
        $attachments = [];
        foreach ($email->getAttachments() as $part) {
            $content = $part->getBody();
            $hasParts = in_array($part->getMediaType(), ['message', 'multipart']);
            $attachment = [
                'filename' => self::cleanFilename($part->getFilename() ?? ''),
                'content_type' => $hasParts ? 'application/octet-stream' : $part->getContentType(),
                'content' => base64_encode($content === '' ? "\n" : $content),
            ];
            $id = self::findContentId($part);
            if ($id === '') {
                $attachments[] = $attachment;
            } else {
                // A view can embed the same image twice.
                $attachments["cid:$id"] ??= $attachment + ['content_id' => self::cleanContentId($id)];
            }
        }

        return array_values($attachments);
    }

    private static function cleanFilename(string $name): string
    {
        $name = preg_replace('~[/\\\\\p{Cc}\x{2028}\x{2029}\x{202D}\x{202E}]|=\?~u', '-', $name) ?? '';

        return trim($name, '. ') === '' ? 'attachment' : $name;
    }

    /** Returns the ID by which the HTML refers to an embedded file, or '' for an attached one. */
    private static function findContentId(DataPart $part): string
    {
        if ($part->getDisposition() !== 'inline') {
            return '';
        }

        return $part->hasContentId() ? $part->getContentId() : ($part->getName() ?? '');
    }

    /** Laravel can use a file's name as its ID, but notifier allows fewer characters. */
    private static function cleanContentId(string $id): string
    {
        return preg_match('/^[A-Za-z0-9._@-]{1,128}\z/', $id) ? $id : hash('sha256', $id);
    }

    /** The hash is keyed because a subject can contain a login code. */
    private static function hash(string $value): string
    {
        return hash_hmac('sha256', "notifier/$value", config('app.key'));
    }
}
