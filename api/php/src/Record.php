<?php

declare(strict_types=1);

namespace Rondel\Sessions;

/**
 * A session as the agents have it.
 *
 * @internal
 */
final class Record
{
    /**
     * @param string $id the API's id, which differs from PHP's if the application has chosen that
     * @param array<array-key, mixed> $attributes
     */
    public function __construct(
        public readonly string $id,
        public readonly string $group,
        public readonly string $etag,
        public readonly array $attributes,
        private readonly string $text,
    ) {
    }

    /**
     * Returns the attributes for a copy, in which the {} of another language does not turn into [].
     *
     * @return array<array-key, mixed>
     */
    public function contents(): array
    {
        $attributes = ((array) json_decode($this->text))['Attributes'] ?? $this->attributes;
        return array_diff_key((array) $attributes, [Lock::ATTRIBUTE => true]);
    }

    /** @param array<array-key, mixed>|null $response */
    public static function from(?array $response): ?self
    {
        return $response === null ? null : new self(
            (string) $response['ID'],
            (string) ($response['Group'] ?? ''),
            (string) $response['ETag'],
            (array) $response['Attributes'],
            (string) $response['Text'],
        );
    }
}
