package io.github.rondelproject.servlet;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;

/** Calls methods by name. The library names no type of the Servlet API, so one jar serves both javax and jakarta. */
final class Reflection {
    private Reflection() { }

    /** Calls the public method that has this name and so many parameters. */
    static Object call(Object target, String name, Object... arguments) {
        for (Method method : target.getClass().getMethods()) {
            if (method.getName().equals(name) && method.getParameterCount() == arguments.length && method.trySetAccessible()) {
                try {
                    return method.invoke(target, arguments);
                } catch (InvocationTargetException e) {
                    throw Reflection.<RuntimeException>unchecked(e.getCause());
                } catch (IllegalAccessException e) {
                    throw new IllegalStateException(e);
                }
            }
        }
        throw new IllegalStateException(target.getClass().getName() + " has no method " + name);
    }

    /** Returns the class or interface with this name that a type is or extends, or null. */
    static Class<?> supertype(Class<?> type, String name) {
        if (type == null || type.getName().equals(name)) {
            return type;
        }
        for (Class<?> implemented : type.getInterfaces()) {
            if (supertype(implemented, name) != null) {
                return supertype(implemented, name);
            }
        }
        return supertype(type.getSuperclass(), name);
    }

    /** Throws an exception that the calling method cannot declare. */
    @SuppressWarnings("unchecked")
    static <T extends Throwable> T unchecked(Throwable thrown) throws T {
        throw (T) thrown;
    }
}
