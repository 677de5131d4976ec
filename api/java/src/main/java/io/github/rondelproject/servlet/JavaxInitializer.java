package io.github.rondelproject.servlet;

import javax.servlet.ServletContainerInitializer;
import javax.servlet.ServletContext;
import java.util.Set;

/** Installs the library in a container with the javax API. */
public final class JavaxInitializer implements ServletContainerInitializer {
    @Override
    public void onStartup(Set<Class<?>> classes, ServletContext context) {
        Installer.install(context);
    }
}
