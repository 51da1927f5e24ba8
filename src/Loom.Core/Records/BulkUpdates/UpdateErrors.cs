using System.Globalization;

namespace Loom.Core.Records;

/// <summary>
/// Creates the errors of <c>UpdateInStepsAsync</c>. Each message gives the cause, the outcome and the fix, in that order.
/// </summary>
internal static class UpdateErrors
{
    public const string AsyncFunction =
        "The function of an update cannot be async. Fetch what it needs before the call, for example into a dictionary.";

    public const string NoName =
        "An update in steps can be interrupted, so it needs a name. Each name runs only once for a map, and a later call with it changes nothing. For a migration, pass name: \"fill-price\". For an action that users repeat, put the id of the request into the name. If the function is safe to apply twice to a record, pass LoomUpdate.Idempotent.";

    public static ArgumentException BadName(string name) =>
        new(
            $"'{name}' cannot be the name of an update. Use 1 to 100 characters, no slash, and no dot at the start, as in 'fill-price'.",
            nameof(name)
        );

    public static ArgumentException ChangesCopy(Type type, string parameter) =>
        new(
            $"{type.Name} is a value type, so this function would change only a copy. Nothing was applied. Return the new value from the function.",
            parameter
        );

    public static InvalidOperationException OlderRevision() =>
        new("A query of an older revision cannot update. Nothing was applied. Leave AtRevision out.");

    public static InvalidOperationException ReturnedNull() =>
        new(
            "The function has returned null. To leave a record as it is, return the value that the function got. To delete records, call DeleteInStepsAsync."
        );

    public static InvalidOperationException OtherQuery(string key) =>
        new(
            $"The update {KeyText.Show(key)} was started with another filter. This call has changed nothing. Give each query its own name. If the filter depends on the present time, use a fixed time."
        );

    public static InvalidOperationException Forgotten(string key) =>
        new(
            $"The key {KeyText.Show(key)}, which held the position of this update, was deleted while it ran. The update has stopped, and its changes so far stay. A new call starts again at the first record."
        );

    public static InvalidOperationException Overwritten(string key) =>
        new(
            $"The key {KeyText.Show(key)} should hold the position of this update, but was overwritten. The update cannot go on. Put its former value back, or delete the key to start again at the first record."
        );

    /// <summary>Describes what has stopped an update, with the record if that is known.</summary>
    public static string Cause(string map, string? id, Exception error)
    {
        string reason = error is LoomException own ? own.Text : $"{error.GetType().Name}: {error.Message}";
        string subject = id is null ? "Its last step" : $"Its step with the record {KeyText.Show($"{map}/r/{id}")}";
        return $"{subject} has failed with: {reason.TrimEnd('.')}.";
    }

    /// <summary>Wraps the error of a step, which lacks the record, or whose "nothing was applied" is not true of the update.</summary>
    /// <param name="map">The name of the map.</param>
    /// <param name="name">The name of the update, or null.</param>
    /// <param name="state">The state after the last step that is known to be applied.</param>
    /// <param name="id">The id of the record that has caused the error, or null.</param>
    /// <param name="error">The error.</param>
    public static LoomException Stopped(string map, string? name, UpdateState state, string? id, Exception error)
    {
        LoomErrorCode code = (error as LoomException)?.Code ?? LoomErrorCode.InvalidRequest;
        bool isUnknown = error is LoomException { Outcome: WriteOutcome.Unknown };
        string stopped =
            $"The update {(name is null ? "" : $"'{name}' ")}of the map '{map}' has stopped. {Cause(map, id, error)}";
        if (state.Changed == 0 && !isUnknown)
        {
            string advice = "No record was changed. Correct the cause, and call UpdateInStepsAsync again.";
            return new(code, $"{stopped} {advice}", WriteOutcome.NotApplied, error);
        }

        string place = state.Position is { } last
            ? $", and passed all keys through {KeyText.Show(KeyText.Of(last))}"
            : "";
        string outcome = string.Create(
            CultureInfo.InvariantCulture,
            $"The steps before have changed {state.Changed:N0} records{place}."
        );
        return new OutcomeUnknownException(code, $"{stopped} {outcome} {Advice(name, isUnknown)}", error);
    }

    /// <summary>Creates the error for a cancelled update, whose last step may be applied or not.</summary>
    public static OperationCanceledException Cancelled(
        string map,
        string? name,
        UpdateState state,
        Exception inner,
        CancellationToken token
    )
    {
        string advice = name is null
            ? "Call it again, which starts at the first record."
            : "A call with the same name goes on from there.";
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The update of the map '{map}' was cancelled. It has changed {state.Changed:N0} records, and perhaps up to 1,000 more, and they stay changed. {advice}"
        );
        return new(text, inner, token);
    }

    private static string Advice(string? name, bool isUnknown)
    {
        if (name is not null)
        {
            return "Correct the cause, and call UpdateInStepsAsync again with the same name. It goes on from there.";
        }

        return isUnknown
            ? "Up to 1,000 further records may be changed too. Call it again, which starts at the first record."
            : "Correct the cause and call it again, which starts at the first record.";
    }
}
