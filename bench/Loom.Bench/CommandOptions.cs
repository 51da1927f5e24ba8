using System.CommandLine;

namespace Loom.Bench;

/// <summary>Options that several commands use, and ways to create options that check their values.</summary>
internal static class CommandOptions
{
    public static Option<string> Npgsql { get; } =
        new("--npgsql")
        {
            Description =
                "More of EF Core's connection string for Npgsql, such as 'Max Auto Prepare=50;No Reset On Close=true'",
            DefaultValueFactory = _ => "",
        };

    public static Option<string[]> Choice(string name, string[] all, string description) =>
        new Option<string[]>(name)
        {
            Description = description,
            DefaultValueFactory = _ => all,
            AllowMultipleArgumentsPerToken = true,
        }.AcceptOnlyFromAmong(all);

    public static Option<int> Number(string name, int byDefault, int minimum, string description)
    {
        Option<int> option = new(name) { Description = description, DefaultValueFactory = _ => byDefault };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<int>() < minimum)
            {
                result.AddError($"{name} must be at least {minimum}.");
            }
        });
        return option;
    }

    /// <summary>Returns an option that takes any count of numbers, and has none by default.</summary>
    public static Option<int[]> Numbers(string name, int minimum, int maximum, string description)
    {
        Option<int[]> option = new(name) { Description = description, AllowMultipleArgumentsPerToken = true };
        option.Validators.Add(result =>
        {
            if (!result.Tokens.All(token => int.TryParse(token.Value, out int one) && one >= minimum && one <= maximum))
            {
                result.AddError($"{name} takes numbers from {minimum} to {maximum}, separated by spaces.");
            }
        });
        return option;
    }
}
