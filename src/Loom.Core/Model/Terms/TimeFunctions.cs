namespace Loom.Core.Model;

/// <summary>Computes the properties and operators of dates, times and durations. None asks for a time zone.</summary>
internal static class TimeFunctions
{
    /// <summary>The <see cref="Term.Name"/> of the part that <c>DateOnly.FromDateTime</c> returns.</summary>
    public const string DateOnlyPart = "DateOnly";

    /// <summary>Returns whether <see cref="PartOf"/> knows a property of a date or a time, or else of a duration.</summary>
    public static bool HasPart(string name, bool ofDuration) =>
        !(ofDuration ? PartOfDuration(name, default) : PartOfClock(name, default)).IsNull
        || (!ofDuration && name == "UtcDateTime");

    /// <summary>Returns a property of a value. That of a time is what its own clock shows, as with a DateTimeOffset.</summary>
    public static Scalar PartOf(string name, in Scalar value) =>
        value.Kind switch
        {
            ScalarKind.Duration => PartOfDuration(name, new(value.Ticks)),
            ScalarKind.Time when name == "UtcDateTime" => Scalar.Of(new DateTime(value.Ticks, DateTimeKind.Utc)),
            ScalarKind.Time or ScalarKind.Date or ScalarKind.TimeOfDay => PartOfClock(name, value.Clock),
            _ => throw new FormatException($"A value of the kind {value.Kind} has no {name}."),
        };

    /// <summary>Computes an operator of which one operand is a date, a time or a duration.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The result is no date.</exception>
    /// <exception cref="OverflowException">The result is no duration.</exception>
    public static Scalar Apply(TermKind kind, in Scalar left, in Scalar right) =>
        (kind, left.Kind, right.Kind) switch
        {
            (TermKind.Add, ScalarKind.Time or ScalarKind.Date, ScalarKind.Duration) => WithClock(
                left,
                left.Clock.AddTicks(right.Ticks)
            ),
            (TermKind.Subtract, ScalarKind.Time, ScalarKind.Duration) => WithClock(
                left,
                left.Clock - new TimeSpan(right.Ticks)
            ),
            (TermKind.AddMonths, ScalarKind.Time or ScalarKind.Date, ScalarKind.Integer) => WithClock(
                left,
                left.Clock.AddMonths(checked((int)right.Integer))
            ),
            (TermKind.Add, ScalarKind.Duration, ScalarKind.Duration) => Scalar.Of(
                new TimeSpan(checked(left.Ticks + right.Ticks))
            ),
            (TermKind.Subtract, ScalarKind.Time, ScalarKind.Time)
            or (TermKind.Subtract, ScalarKind.Duration, ScalarKind.Duration) => Scalar.Of(
                new TimeSpan(checked(left.Ticks - right.Ticks))
            ),
            (TermKind.Multiply, ScalarKind.Duration, ScalarKind.Double) => double.IsNaN(right.Double)
                ? Scalar.Null
                : Scalar.Of(new TimeSpan(left.Ticks) * right.Double),
            _ => throw new FormatException($"{kind} is no operator of {left.Kind} and {right.Kind}."),
        };

    /// <summary>Implements <see cref="TermKind.NewDate"/>. It returns null if there is no such day.</summary>
    public static Scalar NewDate(Term term, Int128 year, Int128 month, Int128 day)
    {
        if (
            year < 1
            || year > 9999
            || month < 1
            || month > 12
            || day < 1
            || day > DateTime.DaysInMonth((int)year, (int)month)
        )
        {
            return Scalar.Null;
        }

        DateOnly date = new((int)year, (int)month, (int)day);
        return term.FormKind == ScalarKind.Date ? Scalar.Of(date) : Scalar.Of(date.ToDateTime(default));
    }

    private static Scalar WithClock(in Scalar old, DateTime clock) =>
        old.Kind == ScalarKind.Date ? Scalar.Of(DateOnly.FromDateTime(clock))
        : old.TimeKind == DateTimeKind.Local ? Scalar.Of(new DateTimeOffset(clock, old.Offset))
        : Scalar.Of(clock);

    private static Scalar PartOfClock(string name, DateTime clock) =>
        name switch
        {
            "Year" => Scalar.Of(clock.Year),
            "Month" => Scalar.Of(clock.Month),
            "Day" => Scalar.Of(clock.Day),
            "Hour" => Scalar.Of(clock.Hour),
            "Minute" => Scalar.Of(clock.Minute),
            "Second" => Scalar.Of(clock.Second),
            "DayOfWeek" => Scalar.Of((long)clock.DayOfWeek),
            "DayOfYear" => Scalar.Of(clock.DayOfYear),
            "DayNumber" => Scalar.Of(DateOnly.FromDateTime(clock).DayNumber),
            "Ticks" => Scalar.Of(clock.Ticks),
            "Date" => Scalar.Of(clock.Date),
            "DateTime" => Scalar.Of(new DateTime(clock.Ticks)),
            "TimeOfDay" => Scalar.Of(clock.TimeOfDay),
            DateOnlyPart => Scalar.Of(DateOnly.FromDateTime(clock)),
            _ => Scalar.Null,
        };

    private static Scalar PartOfDuration(string name, TimeSpan duration) =>
        name switch
        {
            "Days" => Scalar.Of(duration.Days),
            "Hours" => Scalar.Of(duration.Hours),
            "Minutes" => Scalar.Of(duration.Minutes),
            "Ticks" => Scalar.Of(duration.Ticks),
            "TotalDays" => Scalar.Of(duration.TotalDays),
            "TotalHours" => Scalar.Of(duration.TotalHours),
            "TotalMinutes" => Scalar.Of(duration.TotalMinutes),
            "TotalSeconds" => Scalar.Of(duration.TotalSeconds),
            "TotalMilliseconds" => Scalar.Of(duration.TotalMilliseconds),
            _ => Scalar.Null,
        };
}
