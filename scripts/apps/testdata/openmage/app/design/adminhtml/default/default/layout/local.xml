<?xml version="1.0"?>
<!-- This block would request app/etc/local.xml from the site's address, where nothing listens. -->
<layout>
  <default>
    <remove name="notification_security"/>
  </default>
</layout>
