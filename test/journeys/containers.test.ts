import { isSmokeJourney, testContainerJourneys } from './container-journeys.ts';

testContainerJourneys((journey) => !isSmokeJourney(journey));
