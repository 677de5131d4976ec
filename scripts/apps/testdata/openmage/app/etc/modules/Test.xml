<?xml version="1.0"?>
<!-- This module would ask openmage.org for news. -->
<config>
  <modules>
    <Mage_AdminNotification><active>false</active></Mage_AdminNotification>
  </modules>
</config>
