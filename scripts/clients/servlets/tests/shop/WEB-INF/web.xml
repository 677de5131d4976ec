<?xml version="1.0" encoding="UTF-8"?>
<web-app xmlns="https://jakarta.ee/xml/ns/jakartaee" version="6.0">
  <listener>
    <listener-class>shop.Visits</listener-class>
  </listener>
  <servlet>
    <servlet-name>shop</servlet-name>
    <servlet-class>shop.Shop</servlet-class>
    <async-supported>true</async-supported>
  </servlet>
  <servlet-mapping>
    <servlet-name>shop</servlet-name>
    <url-pattern>/*</url-pattern>
  </servlet-mapping>
  <error-page>
    <error-code>500</error-code>
    <location>/error</location>
  </error-page>
  <session-config>
    <session-timeout>20</session-timeout>
  </session-config>
</web-app>
