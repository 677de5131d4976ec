/**
 * Keeps the sessions of a servlet container in Rondel. The library installs itself, and applications need not name any of its classes.
 *
 * <p>The classes named after Tomcat, Jetty and Undertow plug into their extension points for sessions. They leave the work to LiveSession,
 * which knows no container.
 */
package io.github.rondelproject.servlet;
