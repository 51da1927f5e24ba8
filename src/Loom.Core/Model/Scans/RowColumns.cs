namespace Loom.Core.Model;

/// <summary>Takes the members that a query selects out of a stored record (<see cref="ScanRequest.Columns"/>).</summary>
internal static class RowColumns
{
    /// <summary>Returns the JSON of each member, or null if only the whole record can tell what the application reads.</summary>
    /// <param name="columns">The terms of the members, or null if the query needs whole records.</param>
    /// <param name="evaluator">Has the stored form of the record.</param>
    public static Scalar[]? Of(Term[]? columns, Evaluator evaluator)
    {
        if (columns is not [_, ..])
        {
            return columns is null ? null : [];
        }

        if (evaluator.Json is not [(byte)'{', ..] || MayNameType(evaluator.Json))
        {
            return null;
        }

        Scalar[] values = new Scalar[columns.Length];
        long room = evaluator.Json.Length;
        try
        {
            for (int i = 0; i < values.Length; i++)
            {
                Scalar value = evaluator.Evaluate(columns[i]);
                room -= value.Length;
                if (evaluator.NeedsApplication || room < 0)
                {
                    return null;
                }

                values[i] = value.Detach();
            }
        }
        catch (Exception misfit) when (Evaluator.IsCausedByInput(misfit))
        {
            evaluator.Charge?.Invoke(Evaluator.ExceptionBytes);
            return null;
        }

        return values;
    }

    /// <summary>Returns whether a record may have the name of a derived type, or the mark of a changed one. Either can make its read fail.</summary>
    private static bool MayNameType(ReadOnlySpan<byte> json) =>
        json.Contains((byte)'$') && (json.IndexOf("$type\""u8) >= 0 || json.IndexOf("$unreadableAs\""u8) >= 0);
}
