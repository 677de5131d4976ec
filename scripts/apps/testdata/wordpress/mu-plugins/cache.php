<?php

// Gives each user who is logged in a cache group and an option.

declare(strict_types=1);

add_action('wp_ajax_cache', function (): void {
    $name = wp_get_current_user()->user_login;
    wp_send_json(match ($_GET['do']) {
        'add' => wp_cache_add('cart', 'tea', $name),
        'flush-group' => wp_cache_flush_group($name),
        'flush' => wp_cache_flush(),
        'update-option' => update_option($name, str_repeat('x', (int) $_POST['size']), false),
        // get_option would hide a lost entry by reading the database.
        'cached-option' => strspn((string) wp_cache_get($name, 'options'), 'x'),
        'edit' => wp_update_post(['ID' => 1, 'post_title' => $_POST['title']]),
    });
});
