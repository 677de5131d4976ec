package io.github.rondelproject.servlet;

import jakarta.servlet.ServletOutputStream;
import jakarta.servlet.WriteListener;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.servlet.http.HttpServletResponseWrapper;
import java.io.FilterWriter;
import java.io.IOException;
import java.io.PrintWriter;

/** A response that has the session saved before its first bytes leave, so that the next request finds the changes. */
final class SessionResponse extends HttpServletResponseWrapper {
    private final Exchange exchange;
    private Output output;
    private Writer writer;
    private long length = Long.MAX_VALUE; // of the whole body
    private long written;

    SessionResponse(Exchange exchange, HttpServletResponse response) {
        super(response);
        this.exchange = exchange;
    }

    /**
     * Saves the session if the next bytes could begin the response or complete the body. Jetty does not buffer a write
     * of more than a quarter of its buffer.
     */
    private void beforeWrite(int bytes) {
        written += bytes;
        if (written >= length || !isCommitted() && (written >= getBufferSize() || bytes >= getBufferSize() / 4)) {
            exchange.commit();
        }
    }

    /** Saves the session if the body has this length already, which completes the response. */
    private void beforeLength(long length) {
        this.length = length < 0 ? Long.MAX_VALUE : length;
        beforeWrite(0);
    }

    @Override
    public ServletOutputStream getOutputStream() throws IOException {
        ServletOutputStream container = super.getOutputStream();
        if (output == null || output.out != container) {
            output = new Output(container);
        }
        return output;
    }

    @Override
    public PrintWriter getWriter() throws IOException {
        PrintWriter container = super.getWriter(); // after a reset it may be another one, with another charset
        if (writer == null || writer.container != container) {
            writer = new Writer(container);
        }
        return writer;
    }

    @Override
    public void reset() {
        super.reset();
        length = Long.MAX_VALUE;
        written = 0;
        exchange.announce();
    }

    @Override
    public void resetBuffer() {
        super.resetBuffer();
        written = 0;
    }

    @Override
    public void flushBuffer() throws IOException {
        exchange.commit();
        super.flushBuffer();
    }

    @Override
    public void sendError(int status) throws IOException {
        exchange.commit();
        super.sendError(status);
    }

    @Override
    public void sendError(int status, String message) throws IOException {
        exchange.commit();
        super.sendError(status, message);
    }

    @Override
    public void sendRedirect(String location) throws IOException {
        exchange.commit();
        super.sendRedirect(location);
    }

    @Override
    public void sendRedirect(String location, int status, boolean clearBuffer) throws IOException { // from Servlet 6.1 on
        exchange.commit();
        super.sendRedirect(location, status, clearBuffer);
    }

    @Override
    public void setContentLength(int length) {
        beforeLength(length);
        super.setContentLength(length);
    }

    @Override
    public void setContentLengthLong(long length) {
        beforeLength(length);
        super.setContentLengthLong(length);
    }

    @Override
    public void setHeader(String name, String value) {
        recordLength(name, value);
        super.setHeader(name, value);
    }

    @Override
    public void addHeader(String name, String value) {
        recordLength(name, value);
        super.addHeader(name, value);
    }

    @Override
    public void setIntHeader(String name, int value) {
        recordLength(name, Integer.toString(value));
        super.setIntHeader(name, value);
    }

    @Override
    public void addIntHeader(String name, int value) {
        recordLength(name, Integer.toString(value));
        super.addIntHeader(name, value);
    }

    private void recordLength(String name, String value) {
        if ("Content-Length".equalsIgnoreCase(name)) {
            beforeLength(value != null && value.trim().matches("\\d{1,18}") ? Long.parseLong(value.trim()) : -1);
        }
    }

    private final class Output extends ServletOutputStream {
        private final ServletOutputStream out;

        Output(ServletOutputStream out) {
            this.out = out;
        }

        @Override
        public void write(int b) throws IOException {
            beforeWrite(1);
            out.write(b);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            beforeWrite(length);
            out.write(bytes, offset, length);
        }

        @Override
        public void print(String text) throws IOException { // Jetty's has the response's charset
            beforeWrite(String.valueOf(text).getBytes(getCharacterEncoding()).length);
            out.print(text);
        }

        @Override
        public void flush() throws IOException {
            exchange.commit();
            out.flush();
        }

        @Override
        public void close() throws IOException {
            exchange.commit();
            out.close();
        }

        @Override
        public boolean isReady() {
            return out.isReady();
        }

        @Override
        public void setWriteListener(WriteListener listener) {
            out.setWriteListener(listener);
        }
    }

    private final class Writer extends PrintWriter {
        private final PrintWriter container;

        Writer(PrintWriter container) {
            super(new FilterWriter(container) {
                @Override
                public void write(int c) throws IOException {
                    write(String.valueOf((char) c), 0, 1);
                }

                @Override
                public void write(char[] text, int offset, int length) throws IOException {
                    write(new String(text, offset, length), 0, length);
                }

                @Override
                public void write(String text, int offset, int length) throws IOException {
                    beforeWrite(text.substring(offset, offset + length).getBytes(getCharacterEncoding()).length);
                    out.write(text, offset, length);
                }

                @Override
                public void flush() throws IOException {
                    exchange.commit();
                    out.flush();
                }

                @Override
                public void close() throws IOException {
                    exchange.commit();
                    out.close();
                }
            });
            this.container = container;
        }

        @Override
        public boolean checkError() { // PrintWriter asks only other PrintWriters
            return super.checkError() | container.checkError();
        }
    }
}
