using System.Globalization;
using System.Text;
using Grpc.Core;
using Loom.Core.Model;

namespace Loom.Client.Translation;

/// <summary>The names of the gRPC headers and trailers that Loom adds to its calls.</summary>
internal static class CallMetadata
{
    /// <summary>The header with the id of the cluster that the caller expects, in hexadecimal.</summary>
    public const string Cluster = "loom-cluster";

    /// <summary>
    /// The header with the newest log position that the caller has seen, and the trailer with the position that a
    /// response covers (rule H1).
    /// </summary>
    public const string Position = "loom-position";

    /// <summary>
    /// The header by which a caller asks for an error instead of a response from a member that knows no leader. Its
    /// value is "true". etcd's clients send the same.
    /// </summary>
    public const string RequireLeader = "hasleader";

    /// <summary>
    /// The header by which a caller that logs in accepts a token that is valid only on the member that it calls.
    /// </summary>
    public const string AllowLocalLogin = "loom-allow-local-login";

    public const string CodeTrailer = "loom-code";
    public const string OutcomeTrailer = "loom-outcome";
    public const string MessageTrailer = "loom-message-bin";

    /// <summary>
    /// Returns the error that a Loom server has put into the trailers, or null if the failure did not come from its
    /// store.
    /// </summary>
    public static LoomException? ErrorOf(RpcException failure)
    {
        if (
            failure.Trailers.GetValue(CodeTrailer) is not ['L', 'O', 'O', 'M', .. string digits] name
            || !int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        )
        {
            return null;
        }

        LoomErrorCode code = (LoomErrorCode)number;
        string text = failure.Trailers.GetValueBytes(MessageTrailer) is { } bytes
            ? Encoding.UTF8.GetString(bytes)
            : Refusals.ToException(code).Text;
        text = text.StartsWith(name + ": ", StringComparison.Ordinal) ? text[(name.Length + 2)..] : text;
        return failure.Trailers.GetValue(OutcomeTrailer) == "unknown"
            ? new OutcomeUnknownException(code, text, failure)
            : new LoomException(code, text, WriteOutcome.NotApplied, failure);
    }
}
