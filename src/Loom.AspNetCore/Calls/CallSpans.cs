using System.Diagnostics;
using Grpc.Core;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Creates the tracing span of a unary call, which continues the client's trace (W3C <c>traceparent</c>). ASP.NET
/// Core's own activities would not do: the node turns them off, and they would not know the method behind the JSON
/// gateway.
/// </summary>
internal static class CallSpans
{
    public const string SourceName = "Loom.Server";

    /// <summary>
    /// The length of <c>tracestate</c> that W3C asks every system to pass on. A longer one is dropped.
    /// </summary>
    private const int MaxStateLength = 512;

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>
    /// Starts the span of a call. Returns null if there is no listener, or the sampler does not want the call.
    /// </summary>
    public static Activity? Start(ServerCallContext context)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        // In an application the request has an activity already, which has read the headers.
        ActivityContext parent = Activity.Current is null ? Parent(context.GetHttpContext().Request.Headers) : default;
        string name = context.Method.TrimStart('/');
        Activity? span = Source.StartActivity(name, ActivityKind.Server, parent);
        if (span is { IsAllDataRequested: true })
        {
            int slash = name.IndexOf('/', StringComparison.Ordinal);
            _ = span.SetTag("rpc.system", "grpc")
                .SetTag("rpc.service", name[..slash])
                .SetTag("rpc.method", name[(slash + 1)..]);
        }

        return span;
    }

    /// <summary>
    /// Records the status code of a call in its span. The text of an error is left out, because it may name a key or a
    /// user.
    /// </summary>
    public static void End(Activity? span, StatusCode code)
    {
        _ = span?.SetTag("rpc.grpc.status_code", (int)code);
        if (code != StatusCode.OK)
        {
            _ = span?.SetStatus(ActivityStatusCode.Error, code.ToString());
        }
    }

    /// <summary>
    /// Reads the parent span from the headers. If the header is missing or malformed it returns the default, which
    /// starts a new trace, as W3C requires.
    /// </summary>
    private static ActivityContext Parent(IHeaderDictionary headers)
    {
        string? state = headers.TraceState;
        _ = ActivityContext.TryParse(
            headers.TraceParent,
            state?.Length <= MaxStateLength ? state : null,
            isRemote: true,
            out ActivityContext parent
        );
        return parent;
    }
}
