package holdfast;

import java.io.IOException;
import java.net.ProtocolException;
import okhttp3.MediaType;
import okhttp3.RequestBody;
import okhttp3.ResponseBody;
import okio.Buffer;
import okio.BufferedSink;
import okio.BufferedSource;
import okio.ForwardingSink;
import okio.ForwardingSource;
import okio.Okio;

/** Observes the bodies of requests and responses, to distinguish an instance's errors from the caller's. */
final class OkHttpBodies {
    /** Receives the events of a response body. Any event can repeat after the end of the body. */
    interface Reads {
        void started();

        /** The count is negative at the end of the body. */
        void returned(long count);

        void failed(IOException error);

        /** Another thread can close the body during a read. */
        void closed();
    }

    private OkHttpBodies() {
    }

    /** A body of unknown length may read a stream, so a second attempt could send only a part of the body. */
    static boolean isRepeatable(RequestBody body) {
        try {
            return body == null || body.contentLength() >= 0 && !body.isOneShot();
        } catch (IOException e) {
            return false;
        }
    }

    /** Runs the callback if the body cannot be read or has another length than it declares. */
    static RequestBody observe(RequestBody body, Runnable onInvalid) {
        return body.isDuplex() ? body : new RequestBody() {
            @Override
            public MediaType contentType() {
                return body.contentType();
            }

            @Override
            public long contentLength() throws IOException {
                return body.contentLength();
            }

            @Override
            public void writeTo(BufferedSink sink) throws IOException {
                var network = new NetworkSink(sink);
                try {
                    try (BufferedSink buffered = Okio.buffer(network)) {
                        body.writeTo(buffered);
                    }
                    if (network.bytes < contentLength()) {
                        throw new ProtocolException("the request body has " + network.bytes
                                + " bytes, but declares " + contentLength());
                    }
                } catch (IOException e) {
                    if (!network.hasFailed) {
                        onInvalid.run();
                    }
                    throw e;
                }
            }
        };
    }

    static ResponseBody observe(ResponseBody body, Reads reads) {
        BufferedSource observed = Okio.buffer(new ForwardingSource(body.source()) {
            @Override
            public long read(Buffer buffer, long limit) throws IOException {
                reads.started();
                try {
                    long count = super.read(buffer, limit);
                    reads.returned(count);
                    return count;
                } catch (IOException e) {
                    reads.failed(e);
                    throw e;
                }
            }

            @Override
            public void close() throws IOException {
                reads.closed();
                super.close();
            }
        });
        return new ResponseBody() {
            @Override
            public MediaType contentType() {
                return body.contentType();
            }

            @Override
            public long contentLength() {
                return body.contentLength();
            }

            @Override
            public BufferedSource source() {
                return observed;
            }
        };
    }

    /** Counts the bytes of a request body, and records whether the connection has failed. */
    private static final class NetworkSink extends ForwardingSink {
        private long bytes;
        private boolean hasFailed;

        NetworkSink(BufferedSink sink) {
            super(sink);
        }

        @Override
        public void write(Buffer source, long count) throws IOException {
            try {
                super.write(source, count);
                bytes += count;
            } catch (IOException e) {
                throw failed(e);
            }
        }

        @Override
        public void flush() throws IOException {
            try {
                super.flush();
            } catch (IOException e) {
                throw failed(e);
            }
        }

        /** OkHttp closes the sink after a complete body. Closing would make a partial body look complete. */
        @Override
        public void close() {
        }

        private IOException failed(IOException error) {
            hasFailed |= !(error instanceof ProtocolException); // The body is longer than it declares.
            return error;
        }
    }
}
