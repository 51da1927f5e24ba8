using Cronos;

namespace Loom.Jobs;

/// <summary>Cron expressions as schedules take them: five fields, or six with the seconds first.</summary>
internal static class CronText
{
    /// <exception cref="ArgumentException">The text is no cron expression.</exception>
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
