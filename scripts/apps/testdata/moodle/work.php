<?php

require __DIR__ . '/config.php';
require_once "$CFG->dirroot/course/lib.php";

$course = get_course(2);
require_login($course);
switch ($_GET['do']) {
    case 'edit':
        course_update_section($course, get_fast_modinfo($course)->get_section_info(1), ['name' => $_POST['title']]);
        break;
    case 'load-strings':
        foreach (core_component::get_component_names() as $component) {
            get_string_manager()->load_component_strings($component, 'en');
        }
        break;
    case 'purge-strings':
        cache::make('core', 'string')->purge();
        break;
}

// Moodle rebuilds what its cache loses, so look at the hash that holds the language strings.
$redis = new Redis();
$redis->connect($CFG->session_redis_host, (int) $CFG->session_redis_port);
$hash = core_cache\factory::instance()->create_definition('core', 'string')->generate_definition_hash();
echo strlen(implode($redis->hGetAll($hash)));
