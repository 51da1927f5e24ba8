using System.Diagnostics;
using Grpc.Core;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// The span of a unary call, which continues the client's trace (W3C <c>traceparent</c>). The node turns ASP.NET Core's
/// own activities off, and those would not know the method behind the JSON gateway.
/// </summary>
internal static class CallSpans
{
    public const string SourceName = "Loom.Server";

    /// <summary>What W3C asks every system to pass on. A longer state is dropped.</summary>
    private const int MaxStateLength = 512;

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Null: nothing listens, or the sampler does not want the call.</summary>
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

    /// <summary>Only the code: the text of an error may name a key or a user.</summary>
    public static void End(Activity? span, StatusCode code)
    {
        _ = span?.SetTag("rpc.grpc.status_code", (int)code);
        if (code != StatusCode.OK)
        {
            _ = span?.SetStatus(ActivityStatusCode.Error, code.ToString());
        }
    }

    /// <summary>Default if the header is missing or malformed: W3C says to begin a new trace then.</summary>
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
