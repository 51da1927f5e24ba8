using Grpc.Core;
using Loom.Client.Translation;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Turns an error of Loom.Client into an exit code and a sentence. It relies on the client's decision about whether a
/// write was applied.
/// </summary>
internal static class CallFailure
{
    public static CommandException Translate(LoomException error, bool write, string endpoint)
    {
        RpcException? response = ConnectionFailure.Causes(error).OfType<RpcException>().FirstOrDefault();
        bool isUnknown = write && error.Outcome == WriteOutcome.Unknown;
        if (response is null)
        {
            return error.Code is LoomErrorCode.DeadlineExceeded or LoomErrorCode.NoQuorum
                ? Unanswered($"{endpoint} gave no response in time (--timeout)", isUnknown, isTimeout: true)
                : OfStore(error, write, hasFix: true);
        }

        if (CallMetadata.ErrorOf(response) is { } own)
        {
            bool hasFix = response.Trailers.Get(CallMetadata.MessageTrailer) is not null;
            return isUnknown
                ? Unknown(own.Text, hasFix && own.Outcome == WriteOutcome.Unknown, LoomError.NameOf(own.Code))
                : OfStore(own, write, hasFix);
        }

        string text = response.Status.Detail is { Length: > 0 } detail
            ? detail
            : $"{endpoint} responded with {response.StatusCode}";
        return response.Status switch
        {
            { DebugException: { } cause } when !isUnknown => CommandException.Unreachable(
                $"the connection to {endpoint} broke: {cause.GetBaseException().Message.TrimEnd('.')}",
                "run the command again, or name another member with --endpoints"
            ),
            { StatusCode: StatusCode.Unimplemented } => new CommandException(
                ExitCode.Failure,
                $"{endpoint} does not have this call. Nothing was applied",
                "name a node of Loom with --endpoints; for etcd, use etcdctl"
            )
            {
                IsUnimplemented = true,
            },
            { StatusCode: StatusCode.Unavailable } => Unanswered(text, isUnknown, isTimeout: false),
            _ when isUnknown => Unknown(text, hasFix: false),
            _ => new CommandException(
                response.StatusCode == StatusCode.NotFound ? ExitCode.NotFound : ExitCode.Failure,
                text
            ),
        };
    }

    /// <summary>
    /// Converts an error that the store has reported with a code into the command's error, with its exit code and hint.
    /// </summary>
    /// <param name="error">The error of a call that applied nothing.</param>
    /// <param name="write">Whether the call was a write. The message must then say that it was not applied.</param>
    /// <param name="hasFix">Whether the error's message already says what to do.</param>
    private static CommandException OfStore(LoomException error, bool write, bool hasFix)
    {
        int exitCode = error.Code switch
        {
            LoomErrorCode.NoQuorum => ExitCode.NoQuorum,
            LoomErrorCode.KeyNotFound or LoomErrorCode.LeaseNotFound => ExitCode.NotFound,
            _ when error is { InnerException: RpcException { StatusCode: StatusCode.NotFound } } => ExitCode.NotFound,
            LoomErrorCode.DeadlineExceeded
            or LoomErrorCode.LeaderChanged
            or LoomErrorCode.Stopped
            or LoomErrorCode.MemberFailed
            or LoomErrorCode.NotInitialized when !write => ExitCode.NoQuorum,
            _ => ExitCode.Failure,
        };
        string code = LoomError.NameOf(error.Code);
        string text = write ? WithOutcome(error.Text, "not applied") : error.Text;
        return new CommandException(exitCode, text, hasFix ? null : ErrorText.Hint(code), code);
    }

    private static CommandException Unanswered(string text, bool isUnknown, bool isTimeout) =>
        isUnknown ? Unknown(text, hasFix: false) : new(ExitCode.NoQuorum, text) { IsTimeout = isTimeout };

    private static CommandException Unknown(string text, bool hasFix, string code = "LOOM1009")
    {
        const string outcome = "unknown: it may have been applied, or may still be";
        return hasFix
            ? new(ExitCode.OutcomeUnknown, WithOutcome(text, outcome), null, code)
            : new(
                ExitCode.OutcomeUnknown,
                $"{text.TrimEnd('.')}. Outcome of this write: {outcome}.",
                "repeat the write only if it is safe to apply twice; a read cannot prove that it has failed",
                code
            );
    }

    /// <summary>Appends the outcome of the write to a message, unless the store's message states it already.</summary>
    private static string WithOutcome(string text, string outcome) =>
        text.Contains("Outcome of this write", StringComparison.Ordinal)
        || text.Contains("Nothing was applied", StringComparison.Ordinal)
            ? text
            : $"{text.TrimEnd('.')}. Outcome of this write: {outcome}.";
}
