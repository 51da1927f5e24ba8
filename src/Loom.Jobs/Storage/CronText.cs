using Cronos;

namespace Loom.Jobs;

/// <summary>Parses the cron expression of a schedule, which has five fields, or six with the seconds first.</summary>
internal static class CronText
{
    /// <summary>Parses an expression, and tells its format by the number of its fields.</summary>
    /// <exception cref="ArgumentException">The text is not a cron expression.</exception>
    public static CronExpression Parse(string cron)
    {
        bool hasSeconds = cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length == 6;
        try
        {
            return CronExpression.Parse(cron, hasSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard);
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException or MissingSeedException)
        {
            throw new ArgumentException(
                $"'{cron}' is not a cron expression: {exception.Message} Nothing was written. Write five fields, such as '30 2 * * *'.",
                nameof(cron),
                exception
            );
        }
    }
}
